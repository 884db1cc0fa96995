package saramagroup_test

import (
	"maps"
	"testing"

	"github.com/IBM/sarama"
)

// groupOnClient returns a new member, and the client that it shares.
func (r *rig) groupOnClient() (sarama.ConsumerGroup, sarama.Client) {
	client, err := sarama.NewClient(r.addrs, r.configOf("a"))
	r.must(err)
	r.Cleanup(func() { _ = client.Close() })
	open := sarama.NewConsumerGroupFromClient
	if r.options != nil {
		open = r.optionsOf("a").NewConsumerGroupFromClient
	}
	g, err := open(r.name, client)
	r.must(err)
	r.Cleanup(func() { _ = g.Close() })
	return g, client
}

var clientComparisons = map[string]comparison{
	"the shared client is closed": {
		play: func(r *rig, h *handler) {
			g, client := r.groupOnClient()
			h.consume = func(s session, c claim) error {
				h.take(c)
				r.must(client.Close())
				<-s.Context().Done()
				return nil
			}
			r.consume(r.Context(), g, h)
			r.consume(r.Context(), g, h)
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>; returned " +
			sarama.ErrClosedClient.Error(),
	},
	"the shared client keeps its metrics": {
		play: func(r *rig, h *handler) {
			g, client := r.groupOnClient()
			_, err := client.GetOffset(r.name, 0, sarama.OffsetNewest)
			r.must(err)
			registry := client.Config().MetricRegistry
			before := map[string]any{}
			registry.Each(func(name string, metric any) { before[name] = metric })
			noteMissing := func() {
				missing := maps.Clone(before)
				maps.DeleteFunc(missing, func(name string, metric any) bool { return registry.Get(name) == metric })
				h.note("missing %v", missing)
			}
			h.note("registered %v", len(before) > 0)
			r.cancelInClaim(g)
			noteMissing()
			r.must(g.Close())
			noteMissing()
		},
		want: "registered true; missing map[]; missing map[]",
	},
}

func TestTheSharedClientsNewAddresses(t *testing.T) {
	inEveryMode(t, 3, func(r *simulation) {
		r.addrs = []string{r.fake.Addr(0)}
		g, client := r.groupOnClient()
		var seen tally
		r.keepConsuming(r.Context(), g, seen.marking(0))
		r.expect(&seen, r.produce(1, 3))
		for broker := range int32(3) {
			r.fake.Readdress(broker)
		}
		r.networks[0].Reset()
		r.must(client.RefreshBrokers([]string{r.fake.Addr(0)}))
		r.expect(&seen, r.produce(1, 3))
	})
}
