//go:build kafka

package realbrokers_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
)

// In kafkaConverted, a KIP-848 member joins a classic group and then leaves it.
func kafkaConverted(t *testing.T, c *realCluster) {
	c.Create(t, "converted", 4)
	m := start(t, "a", named(c, "a", "converted", "converted"), nil)
	m.WaitOwned(4)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, epoch := range []int32{0, -1} {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group = "converted"
		req.MemberID = "new"
		req.MemberEpoch = epoch
		req.RebalanceTimeoutMillis = 60_000
		req.SubscribedTopicNames = []string{"converted"}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		resp, err := req.RequestWith(t.Context(), client)
		if err != nil || resp.ErrorCode != 0 {
			t.Fatal(err, kerr.ErrorForCode(resp.ErrorCode))
		}
		m.Sees("who assigns", func(e consumer.Event) bool {
			change, ok := e.(consumer.AssignorReplaced)
			return ok && change.Replaced == (epoch == 0) && change.Assignor == "cooperative-sticky"
		})
	}
	m.WaitOwned(4)
	if !slices.ContainsFunc(m.rounds(), func(e consumer.RebalanceEnded) bool { return e.ByBroker }) {
		t.Errorf("%+v", m.rounds())
	}
}
