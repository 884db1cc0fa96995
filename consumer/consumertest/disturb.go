package consumertest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Rebalance triggers a rebalance without a membership change and waits for it
// to finish. In a cooperative group, no partition moves and no callback runs.
// In an eager group, all partitions are revoked and assigned again. Under the
// consumer protocol the group gets a new epoch, and no partition moves.
func (c *Cluster) Rebalance(t testing.TB) {
	t.Helper()
	const what = "a rebalance"
	before := c.settle(t, what, someone)
	if c.brokerAssigns() {
		c.raiseEpoch(t, before.Group)
		c.settle(t, what, someone)
		return
	}
	leader := c.leader(before)
	// A heartbeat error makes the leader rejoin, which starts a rebalance. If
	// the leader is unknown, all members get the error.
	asked := c.inside.Fake().Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Heartbeat}, Group: before.Group, Err: kerr.RebalanceInProgress, Count: -1,
		When: func(r kmsg.Request) bool {
			beat, ok := r.(*kmsg.HeartbeatRequest)
			return ok && beat.Generation == before.Epoch && (leader == "" || beat.MemberID == leader)
		},
	})
	defer asked.Remove()
	c.settle(t, what, func(g *kfake.GroupInfo) string {
		switch {
		case g.Epoch > before.Epoch:
			return ""
		case asked.Hits() == 0:
			return "no member has sent a heartbeat"
		}
		return "no member has rejoined"
	})
}

// leader returns the group leader, or "" if no trace names it.
func (c *Cluster) leader(g *kfake.GroupInfo) string {
	reported := c.traces.of(g.Group, g.Epoch)
	for _, m := range c.joined() {
		if last := m.traces.last(); last != nil && last.Generation == g.Epoch {
			reported = append(reported, last)
		}
	}
	for _, r := range reported {
		if r.Leader {
			return r.Member
		}
	}
	return ""
}

// Expire removes the application's members from the group, as if their sessions
// had expired. It waits until they have rejoined and the group is settled. The
// members lose their partitions: OnLost runs, commits are rejected, and another
// member may already be consuming them.
func (c *Cluster) Expire(t testing.TB) {
	t.Helper()
	const what = "expiring the members' sessions"
	before := c.settle(t, what, func(g *kfake.GroupInfo) string {
		if len(c.ofApplication(g)) == 0 {
			return "the application is not in the group"
		}
		return ""
	})
	expired := c.ofApplication(before)
	mark := c.traces.len()
	keepIDs := c.brokerAssigns() // members rejoin under the ids that they had
	if keepIDs {
		c.evict(t, before.Group, expired)
	} else {
		c.remove(t, before.Group, expired)
	}
	c.settle(t, what, func(g *kfake.GroupInfo) string {
		now := c.ofApplication(g)
		for _, m := range expired {
			same := func(o kfake.GroupMember) bool { return o.MemberID == m.MemberID }
			if !keepIDs && slices.ContainsFunc(now, same) {
				return fmt.Sprintf("%s is still in the group", m.MemberID)
			}
		}
		if len(now) < len(expired) {
			return fmt.Sprintf("%d members were removed, but only %d have rejoined", len(expired), len(now))
		}
		return c.notLost(before.Group, expired, mark)
	})
}

// ofApplication returns the group's members that were not added with Join.
func (c *Cluster) ofApplication(g *kfake.GroupInfo) []kfake.GroupMember {
	own := map[string]bool{}
	for _, m := range c.joined() {
		if last := m.traces.last(); last != nil {
			own[last.Member] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(g.Members), func(m kfake.GroupMember) bool { return own[m.MemberID] })
}

// remove takes members out of a group, as its coordinator does.
func (c *Cluster) remove(t testing.TB, group string, members []kfake.GroupMember) {
	t.Helper()
	req := &sarama.LeaveGroupRequest{Version: 3, GroupId: group}
	for _, m := range members {
		req.Members = append(req.Members, sarama.MemberIdentity{MemberId: m.MemberID})
	}
	err := c.client.RefreshCoordinator(group)
	if err != nil {
		t.Fatalf("finding the coordinator of group %s: %v", group, err)
	}
	coordinator, err := c.client.Coordinator(group)
	if err != nil {
		t.Fatalf("finding the coordinator of group %s: %v", group, err)
	}
	resp, err := coordinator.LeaveGroup(req)
	if err != nil {
		t.Fatalf("removing members from group %s: %v", group, err)
	}
	if resp.Err != sarama.ErrNoError {
		t.Fatalf("removing members from group %s: %v", group, resp.Err)
	}
}

// notLost returns a message that lists the members' partitions for which OnLost
// has not run. It checks only the trace entries whose index is at least the
// mark argument.
func (c *Cluster) notLost(group string, members []kfake.GroupMember, mark int) (missing string) {
	c.mu.Lock()
	prepared := c.prepared
	c.mu.Unlock()
	if !prepared {
		return ""
	}
	lost := c.traces.lost(group, mark)
	var list []strategy.TopicPartition
	for _, m := range members {
		list = append(list, slices.DeleteFunc(assigned(&m), func(p strategy.TopicPartition) bool { return lost[p] })...)
	}
	if len(list) == 0 {
		return ""
	}
	return "OnLost was not called with " + names(list)
}

// Grow increases a topic's partition count to partitions. If the group
// subscribes to the topic, Grow waits until the new partitions are assigned.
func (c *Cluster) Grow(t testing.TB, topic string, partitions int32) {
	t.Helper()
	if err := c.admin.CreatePartitions(topic, partitions, nil, false); err != nil {
		t.Fatalf("growing topic %s to %d partitions: %v", topic, partitions, err)
	}
	c.mu.Lock()
	group := c.group
	c.mu.Unlock()
	if group == "" {
		return
	}
	c.settle(t, fmt.Sprintf("growing topic %s to %d partitions", topic, partitions),
		func(*kfake.GroupInfo) string { return "" })
}

// A Request is a Kafka API key, which identifies a request type.
type Request int16

// Request types that consumers send.
const (
	Fetch           Request = 1  // reads records
	ListOffsets     Request = 2  // looks up a partition's oldest and end offsets
	Metadata        Request = 3  // lists brokers, topics and partitions
	OffsetCommit    Request = 8  // commits offsets
	OffsetFetch     Request = 9  // reads committed offsets when partitions are assigned
	FindCoordinator Request = 10 // finds the group's coordinator
	JoinGroup       Request = 11 // joins the group, or rejoins it in a rebalance
	Heartbeat       Request = 12
	LeaveGroup      Request = 13
	SyncGroup       Request = 14 // gets the member's assignment

	// Requests of [consumer.GroupProtocolConsumer].
	ConsumerGroupHeartbeat Request = 68 // joins the group, gets assignments and leaves
	ConsumerGroupDescribe  Request = 69 // checks the progress of partitions that move between members
)

func (r Request) String() string { return kmsg.NameForKey(int16(r)) }

// Slow delays the responses to the given request types until the returned end
// function is called or the test ends. Calling end releases all delayed
// responses immediately, so a test can use a long delay to control when they
// arrive. Requests queued behind a delayed one on the same connection also
// wait.
//
// Under the consumer protocol, JoinGroup, Heartbeat and LeaveGroup select the
// ConsumerGroupHeartbeat requests with that purpose. SyncGroup has no
// counterpart in that protocol, so passing it fails the test.
func (c *Cluster) Slow(t testing.TB, delay time.Duration, requests ...Request) (end func()) {
	t.Helper()
	if len(requests) == 0 {
		t.Fatal("Slow: no request types given")
	}
	if slices.Contains(requests, SyncGroup) && c.brokerAssigns() {
		t.Fatal("Slow: the consumer group protocol has no SyncGroup; assignments arrive with Heartbeat")
	}

	over := make(chan struct{})
	end = sync.OnceFunc(func() { close(over) })
	t.Cleanup(end)

	// A ConsumerGroupHeartbeat can stand for several request types, so it is
	// always intercepted.
	fake := c.inside.Fake()
	keys := slices.Clone(requests)
	if !slices.Contains(keys, ConsumerGroupHeartbeat) {
		keys = append(keys, ConsumerGroupHeartbeat)
	}

	for _, key := range keys {
		fake.ControlKey(int16(key), func(r kmsg.Request) (kmsg.Response, error, bool) {
			if wait.Closed(over) {
				fake.DropControl()
				return nil, nil, false
			}

			if !slices.Contains(requests, key) && !slices.Contains(requests, purpose(r)) {
				return nil, nil, false
			}

			// The request stays unhandled, so the broker responds as usual
			// after the delay.
			fake.SleepControl(func() {
				select {
				case <-time.After(delay):
				case <-over:
				case <-c.over:
				}
			})
			return nil, nil, false
		})
	}
	return end
}
