//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/deliveries"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// A realCluster is a cluster of real brokers, with a client for tests.
type realCluster struct {
	*kafkatest.Cluster
	*kafkatest.Client
	protocol consumer.GroupProtocol // the group protocol that the config method sets
}

// consumerProtocol returns a copy of c whose members use the consumer protocol.
func (c *realCluster) consumerProtocol() *realCluster {
	return &realCluster{c.Cluster, c.Client, consumer.GroupProtocolConsumer}
}

// config returns the configuration of a member on the plain listener.
func (c *realCluster) config(group string, topics ...string) consumer.Config {
	cfg := config(c.Addrs(), group, topics...)
	cfg.GroupProtocol = c.protocol
	return cfg
}

// startKafka starts a cluster. Subtests share it, so they name topics and
// groups after themselves.
func startKafka(t *testing.T, config kafkatest.Config) *realCluster {
	t.Helper()
	c := kafkatest.Start(t, config)
	return &realCluster{Cluster: c, Client: c.Client()}
}

// place creates a topic with the given replicas. The first replica of each
// partition is its leader.
func (c *realCluster) place(t *testing.T, topic string, replicas ...[]int32) {
	t.Helper()
	detail := &sarama.TopicDetail{NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: map[int32][]int32{}}
	for p, list := range replicas {
		detail.ReplicaAssignment[int32(p)] = list
	}
	c.CreateAs(t, topic, detail)
	c.Await(t, topic, int32(len(replicas)))
}

// coordinator returns the broker that a group's commits go to.
func (c *realCluster) coordinator(t *testing.T, group string) (id int32) {
	t.Helper()
	eventually(t, "the coordinator of "+group, func() (string, bool) {
		if err := c.RefreshCoordinator(group); err != nil {
			return err.Error(), false
		}
		b, err := c.Coordinator(group)
		if err != nil {
			return err.Error(), false
		}
		id = int32(slices.Index(c.Addrs(), b.Addr()))
		return b.Addr(), id >= 0
	})
	return id
}

// groupAt returns the name of a group that the given broker coordinates.
func (c *realCluster) groupAt(t *testing.T, prefix string, broker int32) string {
	t.Helper()
	for i := 0; ; i++ {
		if group := fmt.Sprintf("%s-%d", prefix, i); c.coordinator(t, group) == broker {
			return group
		}
	}
}

// produce appends n records to a partition. Their values are numbers from 0.
func (c *realCluster) produce(t *testing.T, topic string, partition int32, n int) {
	t.Helper()
	var values []string
	for i := range n {
		values = append(values, strconv.Itoa(i))
	}
	c.Produce(t, topic, partition, values...)
}

// fill appends n records to each partition.
func (c *realCluster) fill(t *testing.T, topic string, partitions int32, n int) {
	t.Helper()
	for p := range partitions {
		c.produce(t, topic, p, n)
	}
}

// ends returns the log end offset of each partition.
func (c *realCluster) ends(t *testing.T, topic string, partitions int32) map[int32]int64 {
	t.Helper()
	ends := map[int32]int64{}
	for p := range partitions {
		end, err := c.GetOffset(topic, p, sarama.OffsetNewest)
		if err != nil {
			t.Fatal(err)
		}
		ends[p] = end
	}
	return ends
}

// committed returns a group's committed offsets, with -1 for a partition that
// has none.
func (c *realCluster) committed(group, topic string, partitions int32) (map[int32]int64, error) {
	var list []int32
	for p := range partitions {
		list = append(list, p)
	}
	resp, err := c.Admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: list})
	if err != nil {
		_ = c.RefreshCoordinator(group) // so that the next call finds the current coordinator
		return nil, err
	}
	offsets := map[int32]int64{}
	for p, block := range resp.Blocks[topic] {
		if block.Err != sarama.ErrNoError {
			_ = c.RefreshCoordinator(group)
			return nil, block.Err
		}
		offsets[p] = block.Offset
	}
	return offsets, nil
}

// waitCommitted waits until a group has committed the end of every partition.
func (c *realCluster) waitCommitted(t *testing.T, group, topic string, partitions int32) {
	t.Helper()
	eventually(t, "commits of all of "+topic, func() (string, bool) {
		want := c.ends(t, topic, partitions) // a transaction marker may still arrive
		got, err := c.committed(group, topic, partitions)
		return fmt.Sprintf("%v of %v, %v", got, want, err), maps.Equal(got, want)
	})
}

// members returns a group's size, or 0 if it is not stable. It also returns the
// client ids of each partition's owners.
func (c *realCluster) members(group string) (n int, owners map[string][]string, err error) {
	if c.protocol == consumer.GroupProtocolConsumer {
		return c.consumerMembers(group)
	}
	groups, err := c.Admin.DescribeConsumerGroups([]string{group})
	if err != nil {
		_ = c.RefreshCoordinator(group) // so that the next call finds the current coordinator
		return 0, nil, err
	}
	g := groups[0]
	if g.State != "Stable" {
		_ = c.RefreshCoordinator(group) // the coordinator may have moved
		return 0, nil, fmt.Errorf("the group is %s", g.State)
	}
	owners = map[string][]string{}
	for _, m := range g.Members {
		a, err := m.GetMemberAssignment()
		if err != nil {
			return 0, nil, err
		}
		if a == nil {
			continue
		}
		for topic, partitions := range a.Topics {
			for _, p := range partitions {
				at := fmt.Sprintf("%s-%d", topic, p)
				owners[at] = append(owners[at], m.ClientId)
			}
		}
	}
	return len(g.Members), owners, nil
}

// consumerMembers implements [realCluster.members] for a group that uses the
// consumer protocol.
func (c *realCluster) consumerMembers(group string) (n int, owners map[string][]string, err error) {
	g, err := c.DescribeGroup(context.Background(), group)
	if err != nil {
		return 0, nil, err
	}
	if g.State != "Stable" {
		return 0, nil, fmt.Errorf("the group is %s", g.State)
	}
	owners = map[string][]string{}
	for i := range g.Members {
		for _, topic := range g.Members[i].Assignment.TopicPartitions {
			for _, p := range topic.Partitions {
				at := fmt.Sprintf("%s-%d", topic.Topic, p)
				owners[at] = append(owners[at], g.Members[i].ClientID)
			}
		}
	}
	return len(g.Members), owners, nil
}

// waitShared waits until a group is stable with n members, and each partition
// has one owner.
func (c *realCluster) waitShared(t *testing.T, group string, n, partitions int) (owners map[string][]string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d members of %s with %d partitions", n, group, partitions), func() (string, bool) {
		members, found, err := c.members(group)
		owners = found
		whole := err == nil && members == n && len(found) == partitions
		for _, who := range found {
			whole = whole && len(who) == 1
		}
		return fmt.Sprint(members, " members, ", found, err), whole
	})
	return owners
}

// eventually waits until f returns true. f also returns a description of the
// current state, for the timeout message.
func eventually(t *testing.T, what string, f func() (string, bool)) {
	t.Helper()
	var seen string
	holds := func() (ok bool) {
		seen, ok = f()
		return ok
	}
	if !poll.Within(2*embeddedtest.Patience, 20*time.Millisecond, holds) {
		t.Fatalf("waiting for %s in vain; last: %s", what, seen)
	}
}

// named returns a member's configuration with the given client id. Tests
// identify and sort members by their client ids.
func named(c *realCluster, id, group string, topics ...string) consumer.Config {
	cfg := c.config(group, topics...)
	cfg.Sarama = sarama.NewConfig()
	cfg.Sarama.ClientID = id
	return cfg
}

// has returns the member's partitions, sorted.
func (m *member) has() []string {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	var list []string
	for _, p := range slices.Sorted(maps.Keys(m.Held)) {
		if m.Held[p] > 0 {
			list = append(list, p)
		}
	}
	return list
}

// rounds returns the rebalances that have ended.
func (m *member) rounds() []consumer.RebalanceEnded {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	var list []consumer.RebalanceEnded
	for _, e := range m.Events {
		if r, ok := e.(consumer.RebalanceEnded); ok {
			list = append(list, r)
		}
	}
	return list
}

// A tally tracks which members have read each record. Records are named
// topic-partition@offset.
type tally struct {
	mu   sync.Mutex
	read deliveries.History
}

func newTally() *tally { return &tally{} }

func (y *tally) add(who string, records ...string) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.read.Add(deliveries.Handled, who, records...)
}

// once checks that each record of a topic was read exactly once. A record may
// have been read again if a member named in repeats read it.
func (y *tally) once(t *testing.T, topic string, ends map[int32]int64, repeats ...string) {
	t.Helper()
	y.mu.Lock()
	defer y.mu.Unlock()

	var history deliveries.History
	for _, p := range slices.Sorted(maps.Keys(ends)) {
		for offset := range ends[p] {
			history.Add(deliveries.Produced, "", recordName(topic, p, offset))
		}
		partition := fmt.Sprintf("%s-%d", topic, p)
		for _, e := range y.read {
			if e.Partition == partition {
				history = append(history, e)
			}
		}
	}

	if err := errors.Join(history.CheckLosses(), history.CheckRepeats(repeats...)); err != nil {
		t.Error(err)
	}
}

func recordName(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s-%d@%d", topic, partition, offset)
}
