package saramagroup_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

func TestRefusedOptions(t *testing.T) { embeddedtest.Virtual(t, testRefusedOptions) }

func testRefusedOptions(t *testing.T) {
	c := embeddedCluster(t)
	for want, options := range map[string]saramagroup.Options{
		"need HandOver":              {Bridge: true},
		"HandOverOnCancel need":      {HandOverOnCancel: true},
		"nil entry":                  {Assignors: []strategy.Assignor{nil}},
		"need the classic":           {GroupProtocol: "consumer", Assignors: []strategy.Assignor{load.Assignor{}}},
		"invalid GroupProtocol":      {GroupProtocol: "other"},
		"must not set":               {Configure: func(c *consumer.Config) { c.Workers = 2 }},
		"ReadUncommitted":            {Configure: func(c *consumer.Config) { c.ReadUncommitted = true }},
		"ReuseMessages":              {Configure: func(c *consumer.Config) { c.ReuseMessages = true }},
		"Sarama strategy under its ": {Configure: func(c *consumer.Config) { c.Capacity = 2 }},
	} {
		g, err := options.NewConsumerGroup(c.addrs, "g", c.config())
		if g != nil || !strings.Contains(err.Error(), want) {
			t.Errorf("NewConsumerGroup = %v, want an error with %q", err, want)
		}
	}
	config := c.config()
	config.Metadata.Retry.Max = 0
	_, err := saramagroup.NewConsumerGroup([]string{embeddedtest.Nobody(t)}, "g", config)
	if !errors.Is(err, sarama.ErrOutOfBrokers) {
		t.Errorf("NewConsumerGroup without brokers = %v, want %v", err, sarama.ErrOutOfBrokers)
	}
}

func TestOneWarning(t *testing.T) { embeddedtest.Virtual(t, testOneWarning) }

func testOneWarning(t *testing.T) {
	r := newRig(t, embeddedCluster(t), &saramagroup.Options{}, 1)
	r.adjust = func(c *sarama.Config) {
		c.Version = sarama.V2_0_0_0
		c.Consumer.Offsets.Retention = 1e9
		c.Consumer.Fetch.Max = 1 << 24
	}
	twice(r, &handler{consume: func(session, claim) error { return nil }})
	if log := r.log.String(); strings.Count(log, "level=WARN") != 1 ||
		!strings.Contains(log, "[Consumer.Fetch.Max Consumer.Offsets.Retention]") {
		t.Errorf("log = %q, want one warning with both settings", log)
	}
}

func TestTheClientStaysOpen(t *testing.T) { embeddedtest.Virtual(t, testTheClientStaysOpen) }

func testTheClientStaysOpen(t *testing.T) {
	r := newRig(t, embeddedCluster(t), nil, 1)
	client, err := sarama.NewClient(r.addrs, r.config())
	r.must(err)
	g, err := saramagroup.NewConsumerGroupFromClient(r.name, client)
	r.must(err)
	h := &handler{consume: func(session, claim) error { return nil }}
	r.consume(r.Context(), g, h)
	r.must(errors.Join(g.Close(), client.Close()))
	if want := "setup [0]; claim from -1; cleanup [0]; returned <nil>"; h.String() != want {
		t.Errorf("calls = %s, want %s", h, want)
	}
}

// A partition that is assigned during a cooperative session restarts at its
// committed offset in the next session. Uncommitted marks are discarded.
func TestUncommittedMarksOfALateClaim(t *testing.T) {
	embeddedtest.Virtual(t, testUncommittedMarksOfALateClaim)
}

func testUncommittedMarksOfALateClaim(t *testing.T) {
	r := newRig(t, embeddedCluster(t), &saramagroup.Options{}, 2)
	r.adjust = func(c *sarama.Config) {
		c.Consumer.Offsets.AutoCommit.Enable = false
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}
	first := &handler{}
	leave := r.loop(r.group("a"), first)
	r.await(first, "claim", 2)
	h, end := &handler{}, make(chan struct{})
	h.consume = func(s session, c claim) error {
		s.MarkOffset(r.name, c.Partition(), 1, "")
		select {
		case <-end:
		case <-s.Context().Done():
		}
		return nil
	}
	r.loop(r.group("b"), h)
	r.await(h, "claim", 1)
	leave()
	r.await(h, "claim", 2)
	end <- struct{}{}
	r.await(h, "claim from -2", 4)
}

func TestAPanicIsReturned(t *testing.T) { embeddedtest.Virtual(t, testAPanicIsReturned) }

func testAPanicIsReturned(t *testing.T) {
	r := newRig(t, embeddedCluster(t), &saramagroup.Options{}, 1)
	h := &handler{consume: func(session, claim) error { panic(errBroken) }}
	if err := r.group("a").Consume(t.Context(), []string{r.name}, h); !errors.Is(err, errBroken) {
		t.Errorf("Consume = %v, want %v", err, errBroken)
	}
}

type planner struct {
	sarama.BalanceStrategy
	plan func(member, topic string) (sarama.BalanceStrategyPlan, error)
}

func (p planner) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, _ map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	for id, m := range members {
		return p.plan(id, m.Topics[0])
	}
	return nil, errBroken
}

func TestOddPlans(t *testing.T) { embeddedtest.Virtual(t, testOddPlans) }

func testOddPlans(t *testing.T) {
	c := embeddedCluster(t)
	giving := func(list ...int32) func(string, string) (sarama.BalanceStrategyPlan, error) {
		return func(id, topic string) (sarama.BalanceStrategyPlan, error) {
			return sarama.BalanceStrategyPlan{id: {topic: list}}, nil
		}
	}
	for _, kind := range []string{"default", "hand-over"} {
		for want, plan := range map[string]func(string, string) (sarama.BalanceStrategyPlan, error){
			"setup [1]":   giving(1),
			"setup [0 1]": giving(7), // partition 7 does not exist, so the fallback assignor is used
			"broken":      func(string, string) (sarama.BalanceStrategyPlan, error) { return nil, errBroken },
		} {
			r := newRig(t, c, kinds[kind], 2)
			r.adjust = func(c *sarama.Config) {
				c.Consumer.Group.Rebalance.GroupStrategies[0] = planner{sarama.NewBalanceStrategyRange(), plan}
			}
			ctx, cancel := context.WithCancel(t.Context())
			h := &handler{setup: func(session) error { cancel(); return nil }}
			r.consume(ctx, r.group("a"), h)
			if !strings.Contains(h.String(), want) {
				t.Errorf("%s: calls = %s, want %s", kind, h, want)
			}
			cancel()
		}
	}
}

// loner is a cooperative strategy that fails if the group has more than one
// member.
type loner struct{ sarama.BalanceStrategy }

func (loner) SupportedProtocols() []sarama.RebalanceProtocol {
	return []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative}
}

func (l loner) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	if len(members) > 1 {
		return nil, errBroken
	}
	return l.BalanceStrategy.Plan(members, topics)
}

func TestAFailedMemberKeepsTheSessionsError(t *testing.T) {
	embeddedtest.Virtual(t, testAFailedMemberKeepsTheSessionsError)
}

func testAFailedMemberKeepsTheSessionsError(t *testing.T) {
	r := newRig(t, embeddedCluster(t), &saramagroup.Options{}, 1)
	r.adjust = func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies[0] = loner{sarama.NewBalanceStrategyRange()}
	}
	first := &handler{}
	first.setup = func(s session) error { <-s.Context().Done(); return errors.New("state not loaded") }
	go r.consume(r.Context(), r.group("a"), first)
	r.await(first, "setup", 1)
	go r.consume(r.Context(), r.group("b"), &handler{})
	r.await(first, "returned", 1)
	if !strings.Contains(first.String(), "state not loaded") {
		t.Errorf("calls = %s, want the error %q", first, "state not loaded")
	}
}
