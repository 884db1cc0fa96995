package saramagroup_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

const partitions = 6

// A store holds a count of records for each partition, as a stream processor's
// changelog does.
type store struct {
	mu     sync.Mutex
	counts [partitions]int64
	owners [partitions]*counter
}

// A counter is a handler that loads its partitions' counts in Setup. It loses
// updates if it regains a partition without a new call of Setup.
type counter struct {
	*store
	rig     *rig
	own     [partitions]int64
	onClaim bool // load the counts in ConsumeClaim, as a cooperative handler must
}

func (c *counter) load(p int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owners[p] != nil {
		c.rig.Errorf("owners of partition %d = 2, want 1", p)
	}
	c.own[p], c.owners[p] = c.counts[p], c
}

func (c *counter) release(p int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.owners[p] = nil
}

func (c *counter) forClaims(s session, f func(int32)) error {
	for _, p := range partitionsOf(s) {
		if !c.onClaim {
			f(p)
		}
	}
	return nil
}

func (c *counter) Setup(s session) error   { return c.forClaims(s, c.load) }
func (c *counter) Cleanup(s session) error { return c.forClaims(s, c.release) }

func (c *counter) ConsumeClaim(s session, cl claim) error {
	p := cl.Partition()
	if c.onClaim {
		c.load(p)
		defer c.release(p)
	}
	for m := range cl.Messages() {
		c.mu.Lock()
		if c.own[p] < m.Offset { // Sarama itself may repeat a record
			c.rig.Errorf("count of partition %d = %d, want at least the record's offset %d", p, c.own[p], m.Offset)
		}
		c.own[p] = max(c.own[p], m.Offset+1)
		c.counts[p] = c.own[p]
		c.mu.Unlock()
		s.MarkMessage(m, "")
	}
	return nil
}

// settled reports whether the given number of members own all partitions, and
// have counted n records in each.
func (s *store) settled(members int, n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	owners := map[*counter]bool{}
	for _, c := range s.owners {
		owners[c] = true
	}
	return len(owners) == members && !owners[nil] && slices.Min(s.counts[:]) == n
}

// byName is a custom Sarama strategy that uses both subscription and assignment
// user data. It assigns partitions round-robin, in the order of member ids.
type byName struct{ t *testing.T }

func (byName) Name() string { return "by-name" }

func (b byName) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	plan, ids := sarama.BalanceStrategyPlan{}, slices.Sorted(maps.Keys(members))
	for id, m := range members {
		if data := string(m.UserData); data != "static" && data != "for "+id {
			b.t.Errorf("user data of member %s = %q, want %q or %q", id, data, "static", "for "+id)
		}
	}
	for topic, list := range topics {
		for _, p := range list {
			plan.Add(ids[int(p)%len(ids)], topic, p)
		}
	}
	return plan, nil
}

func (byName) AssignmentData(id string, _ map[string][]int32, _ int32) ([]byte, error) {
	return []byte("for " + id), nil
}

// deploys migrates a group of two members from Sarama to this package's
// cooperative mode with rolling restarts, and then rolls back.
func deploys(t *testing.T, c cluster) {
	byLoad := []strategy.Assignor{load.Assignor{}}
	for name, test := range map[string]struct {
		strategy func() sarama.BalanceStrategy
		options  saramagroup.Options
		protocol string
	}{
		"range":  {sarama.NewBalanceStrategyRange, saramagroup.Options{HandOver: true}, "cooperative-range"},
		"sticky": {sarama.NewBalanceStrategySticky, saramagroup.Options{Assignors: byLoad}, "cooperative-load"},
		"cooperative": {
			sarama.NewBalanceStrategyCooperativeSticky, saramagroup.Options{Assignors: byLoad}, "cooperative-load",
		},
		"own": {
			func() sarama.BalanceStrategy { return byName{t} },
			saramagroup.Options{HandOver: true}, "cooperative-by-name",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, c, nil, partitions)
			counts := &store{}
			bridge := test.options
			bridge.Bridge = true
			r.adjust = func(c *sarama.Config) {
				c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{test.strategy()}
				if name == "own" {
					c.Consumer.Group.Member.UserData = []byte("static")
				}
			}
			var members []func()
			var records int64
			for step, options := range []*saramagroup.Options{nil, {}, &bridge, &test.options, &bridge, nil} {
				for i := range 2 {
					r.options = options
					h := &counter{store: counts, rig: r, onClaim: name == "cooperative"}
					if len(members) == 2 { // stop the oldest member, which is the leader
						members[0]()
						members = members[1:]
					}
					members = append(members, r.loop(r.group(fmt.Sprint("m", step, i)), h))
					records += 5
					for p := range int32(partitions) {
						r.produce(p, 5)
					}
					embeddedtest.Eventually(t, "the group settles", func() bool {
						return counts.settled(len(members), records)
					})
				}
				if options == &test.options {
					embeddedtest.Eventually(t, test.protocol, func() bool {
						groups, err := r.admin().DescribeConsumerGroups([]string{r.name})
						return err == nil && len(groups) == 1 && groups[0].Protocol == test.protocol
					})
				}
			}
			expectNoFailure(t, r.log.String())
		})
	}
}

// expectNoFailure fails for a logged error or loss. An eager member also logs an
// error if the next rebalance cancels its assignment, which chance decides.
func expectNoFailure(t *testing.T, log string) {
	t.Helper()
	for line := range strings.Lines(log) {
		cancelled := strings.Contains(line, "callback=assign") && strings.Contains(line, "the partition was lost")
		failed := strings.Contains(line, "level=ERROR") && !cancelled
		if failed || strings.Contains(line, `msg="partitions lost"`) {
			t.Errorf("the log has %s, want no error or loss", line)
		}
	}
}

func TestDeploys(t *testing.T) {
	tune.Slow(t)
	deploys(t, embeddedCluster(t))
}
