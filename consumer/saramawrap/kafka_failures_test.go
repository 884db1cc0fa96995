//go:build kafka

package saramawrap_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A groupProtocol configures a member as eager or as cooperative.
type groupProtocol string

const (
	eagerProtocol       groupProtocol = "eager"
	cooperativeProtocol groupProtocol = "cooperative"
)

func (p groupProtocol) configure(c *sarama.Config) {
	if p == cooperativeProtocol {
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}
}

// leastSessionTimeout is the least that Kafka accepts by default.
const leastSessionTimeout = 6 * time.Second

// A failureRig has three brokers, and members that resume from one ledger. The
// ledger fails the test if a state misses a record or counts one twice. It also
// fails if a member gets OnRevoke for a partition that another has loaded.
type failureRig struct {
	*kafkaRig
	brokers  *kafkatest.Cluster
	protocol groupProtocol
	ledger   *ledger
}

func TestKafkaFailures(t *testing.T) {
	for _, protocol := range []groupProtocol{eagerProtocol, cooperativeProtocol} {
		t.Run(string(protocol), func(t *testing.T) {
			k := kafkatest.Start(t, kafkatest.Config{Brokers: 3})
			on := func(r *kafkaRig) failureRig { return failureRig{r, k, protocol, newLedger()} }

			// The scenarios run in turn, because the controllers' quorum
			// survives the loss of only one broker.
			t.Run("members", func(t *testing.T) { on(newKafkaRig(t, k, "members", 6)).killMembers() })
			t.Run("coordinator", func(t *testing.T) { on(newKafkaRig(t, k, "coordinator", 6)).killCoordinator() })
			t.Run("leader", func(t *testing.T) { on(newFragileRig(t, k, "leader")).killOnlyReplica() })
		})
	}
}

// startTiers starts a gold and a silver member, which follow a policy.
func (r failureRig) startTiers(p policy) (a, b *app) {
	start := func(name, tier string) *app {
		s := r.ledger.resume(r.rig, byOffset)
		member := p.member(tier)
		s.Assignors = member.Assignors
		s.Labels = member.Labels
		return r.start(name, adjusted(s, r.protocol.configure))
	}

	a, b = start("a", "gold"), start("b", "silver")
	r.await(r.simulate(p), a, b)
	a.WaitRecords(20)
	return a, b
}

// expectExactStates stops the traffic and the members. Each state must then
// have counted its whole partition, and these members must have lost nothing.
func (r failureRig) expectExactStates(apps ...*app) (repeats int) {
	r.Helper()
	r.stopWriting()

	// The log may have records whose acknowledgement was lost.
	ends := make([]int64, r.partitions)
	for p := range ends {
		embeddedtest.Eventually(r, "the last record of the log is handled", func() bool {
			var err error
			ends[p], err = r.client.GetOffset(r.name, int32(p), sarama.OffsetNewest)
			if err != nil {
				_ = r.client.RefreshMetadata(r.name) // the leader may have moved
				return false
			}
			last := fmt.Sprintf("%s-%d@%d", r.name, p, ends[p]-1)
			return r.ledger.load(r.at(int32(p)), 0) == ends[p] ||
				slices.ContainsFunc(apps, func(a *app) bool { return slices.Contains(a.Handled(), last) })
		})
	}

	for _, a := range apps {
		a.stop()
		if strings.Contains(a.steps(), "lost") {
			r.Errorf("%s: got %q, want no OnLost", a.Name, a.Noted())
		}
	}
	for p, want := range ends {
		if got := r.ledger.load(r.at(int32(p)), 0); got != want {
			r.Errorf("the saved count of partition %d = %d, want %d", p, got, want)
		}
	}
	return r.expectAllHandled()
}

// A victim is a member that can lose all its connections for good. To the
// brokers, that is a killed process. But the test still sees its callbacks.
type victim struct {
	*app
	kill func()
}

// startVictim starts a member that is killed in its first OnAssign if early is
// true.
func (r failureRig) startVictim(name string, early bool) victim {
	var proxy atomic.Pointer[faultnet.Proxy]
	kill := func() {
		for _, addr := range r.addrs {
			proxy.Load().Break(addr, true)
		}
	}

	s := adjusted(r.ledger.member(r.rig), func(c *sarama.Config) {
		r.protocol.configure(c)
		proxy.Store(faultnet.Through(c))
		c.Consumer.Group.Session.Timeout = leastSessionTimeout
		c.Consumer.Offsets.AutoCommit.Interval = 50 * time.Millisecond // so that commits run ahead of the state
	})
	if early {
		s.Callbacks = callbacks.Chain(s.Callbacks, callbacks.Funcs{
			OnAssign: func(context.Context, *callbacks.Assignment) error {
				kill()
				return nil
			},
		})
	}
	s.failover = time.Second
	return victim{r.start(name, s), kill}
}

// expectLoss checks that OnLost has ended a victim's last partitions.
func (v victim) expectLoss() {
	v.T.Helper()
	v.waitFor("lost")
	v.stop()
	if _, after, _ := strings.Cut(v.steps(), "lost"); strings.Contains(after, "revoke") {
		v.T.Errorf("%s: got %q, want no OnRevoke after the loss", v.Name, v.Noted())
	}
}

// killMembers kills the leader of a stable group, a newcomer in its OnAssign,
// and a follower whose partitions a newcomer is about to get.
func (r failureRig) killMembers() {
	start := func(name string) *app { return r.start(name, adjusted(r.ledger.member(r.rig), r.protocol.configure)) }
	leader := r.startVictim("leader", false)
	r.settle(leader.app)
	a := start("a")
	r.awaitEqualShares(leader.app, a)
	leader.WaitRecords(len(leader.Handled()) + 20)
	leader.kill()
	r.awaitEqualShares(a)
	leader.expectLoss()

	r.startVictim("newcomer", true).expectLoss()
	r.awaitEqualShares(a)

	follower := r.startVictim("follower", false)
	r.awaitEqualShares(a, follower.app)
	follower.WaitRecords(20)
	follower.kill()
	b := start("b")
	r.awaitEqualShares(a, b)
	follower.expectLoss()

	r.expectExactStates(a, b)
	a.expectNoErrors()
	b.expectNoErrors()
	if sessions := strings.Count(a.steps(), "setup"); r.protocol == cooperativeProtocol && sessions != 1 {
		r.Errorf("the survivor had %d sessions, want 1", sessions)
	}
}

// coordinatorOf returns the ID of the broker that coordinates a group.
func coordinatorOf(t *testing.T, client *kafkatest.Client, group string) int32 {
	t.Helper()
	if err := client.RefreshCoordinator(group); err != nil {
		t.Fatal(err)
	}
	coordinator, err := client.Coordinator(group)
	if err != nil {
		t.Fatal(err)
	}
	return coordinator.ID()
}

// The members save their state, read nothing again, and still apply edits.
func (r failureRig) killCoordinator() {
	p := r.newPolicy(goldFirst)
	a, b := r.startTiers(p)

	killed := coordinatorOf(r.T, r.client, r.name)
	r.brokers.Kill(int(killed))
	defer r.brokers.Restart(int(killed))
	for _, eligible := range []string{silverFirst, goldFirst} { // the second edit meets only the new coordinator
		p.write(eligible)
		r.await(r.simulate(p), a, b)
	}

	if repeats := r.expectExactStates(a, b); repeats > 0 {
		r.Errorf("%d records were repeated, want none", repeats)
	}
}

// newFragileRig creates a topic whose partition 0 has a single replica. That
// broker has no other partition of the topic, and is not the coordinator.
func newFragileRig(t *testing.T, k *kafkatest.Cluster, name string) *kafkaRig {
	client := k.Client()
	awaitCoordinator(t, client, name)
	safe := coordinatorOf(t, client, name)
	replicas := map[int32][]int32{0: {(safe + 1) % 3}, 1: {safe}, 2: {(safe + 2) % 3}}
	client.CreateAs(t, name, &sarama.TopicDetail{NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: replicas})
	client.Await(t, name, 3)
	return startTraffic(t, k, client, name, 3)
}

// killOnlyReplica leaves a partition without a leader, which must hold up no
// other partition. Then an edit moves all partitions. Sarama fails each
// rebalance until the leader is back, and no state may suffer from that.
func (r failureRig) killOnlyReplica() {
	p := r.newPolicy(goldFirst)
	a, b := r.startTiers(p)

	leader, err := r.client.Leader(r.name, 0)
	r.must(err)
	r.brokers.Kill(int(leader.ID()))
	embeddedtest.Eventually(r, "partition 0 has no leader", func() bool {
		topics, err := r.client.Admin.DescribeTopics([]string{r.name}) // RefreshMetadata would wait for a leader
		isLeaderless := func(p *sarama.PartitionMetadata) bool { return p.ID == 0 && p.Leader < 0 }
		return err == nil && slices.ContainsFunc(topics[0].Partitions, isLeaderless)
	})

	_, offset, err := r.client.Producer.SendMessage(&sarama.ProducerMessage{Topic: r.name, Partition: 1})
	r.must(err)
	record := fmt.Sprintf("%s-1@%d", r.name, offset)
	b.Wait(record, func() bool { return slices.Contains(b.Records, record) })

	revocations := func() int { return strings.Count(a.steps()+b.steps(), "revoke") }
	before := revocations()
	p.write(silverFirst)
	embeddedtest.Eventually(r, "the edit revokes partitions", func() bool { return revocations() > before })

	r.brokers.Restart(int(leader.ID()))
	r.await(r.simulate(p), a, b)
	r.client.Produce(r, r.name, 0, "after the restart")
	if repeats := r.expectExactStates(a, b); repeats > 0 {
		r.Errorf("%d records were repeated, want none", repeats)
	}
}

func TestKafkaRejoin(t *testing.T) {
	k := kafkatest.Start(t, kafkatest.Config{
		Properties: map[string]string{"group.max.size": "3"}, Users: map[string]string{saslUser: saslPassword},
	})
	newQuietRig := func(t *testing.T, name string, addrs []string) *rig {
		t.Parallel()
		client := k.Client()
		client.Create(t, name, 6)
		awaitCoordinator(t, client, name)
		return &rig{T: t, name: name, addrs: addrs, partitions: 6, handled: map[string]int{}}
	}

	for _, mechanism := range saslMechanisms {
		t.Run(string(mechanism), func(t *testing.T) {
			r := newQuietRig(t, string(mechanism), k.SecureAddrs())
			r.rejoinInTurn(r.securely(k.Authority, mechanism))
		})
	}

	// The guest cannot join, so the member ends its session.
	t.Run("full group", func(t *testing.T) {
		r := newQuietRig(t, "full", k.Addrs())
		a, b := r.rejoinInTurn(func(*sarama.Config) {})
		c := r.start("c", adjusted(with(cooperativeSticky), cooperativeProtocol.configure))
		r.awaitEqualShares(a, b, c)
		c.WaitOwned(2)
		c.waitFor("setup")
		_, before := r.settle(a, b, c)
		stepsOfA := a.steps()
		stepsOfB := b.steps()
		stepsOfC := c.steps()

		r.must(b.rejoin())
		r.awaitGeneration(before+1, a, b, c)

		if _, got := r.settle(a, b, c); got != before+1 {
			t.Errorf("the generation = %d, want %d", got, before+1)
		}
		b.Wait("the next Setup", func() bool { return b.Log[len(b.Log)-1] == "setup" })
		a.expectSteps(stepsOfA)
		b.expectSteps(stepsOfB + " cleanup revoke assign setup")
		c.expectSteps(stepsOfC)
	})
}
