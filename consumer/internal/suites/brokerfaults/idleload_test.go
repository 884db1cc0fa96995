package brokerfaults_test

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func bytesOf(members []*service) (sum int) {
	for _, s := range members {
		traffic := s.network.Traffic()
		sum += traffic.Bytes + traffic.Received
	}
	return sum
}

// idleBytes returns the bytes that a group exchanges in a minute, soon after
// each partition has had one record.
func idleBytes(t *testing.T, a strategy.Assignor, partitions, size int, busy []int) (bytes int) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, partitions)
		config := consumer.Config{Assignors: []strategy.Assignor{strategy.Cooperative(a)}}
		var members []*service
		for range size {
			members = append(members, (&service{config: config}).start(w))
		}
		time.Sleep(20 * time.Second)
		w.produceAll(partitions, 1)
		w.feed(3*time.Second, busy...)
		before := bytesOf(members)
		w.feed(time.Minute, busy...)
		bytes = bytesOf(members) - before
	})
	return bytes
}

// In a minute, a report of about 85 bytes is written three times. The leader and
// the member with the gauge each read it as often. Reading it each second would
// take 5,000 bytes.
func TestIdlePartitionsCostFewBytes(t *testing.T) {
	tune.Slow(t)
	const partitions, most = 1000, 1000
	for name, c := range map[string]struct {
		members int
		busy    []int
	}{
		"one member":                         {members: 1},
		"three members, two busy partitions": {members: 3, busy: []int{0, 0, 2, 2}},
	} {
		with := idleBytes(t, load.Assignor{}, partitions, c.members, c.busy)
		without := idleBytes(t, sticky.Assignor{}, partitions, c.members, c.busy)
		got := (with - without) / partitions
		if got > most {
			t.Errorf("%s: bytes that load adds for a partition in a minute = %d, want at most %d", name, got, most)
		}
	}
}

// The third member takes the partition that has the second one's checksum. It
// reports nothing, so the old checksum stays.
func TestLeaderSeesAWakeAfterAMove(t *testing.T) {
	// At one of these times, a regular reading of all reports may hide a fault.
	seeWakeAfterMove(t, 45*time.Second)
	seeWakeAfterMove(t, 55*time.Second)
}

func seeWakeAfterMove(t *testing.T, joinAfter time.Duration) {
	simulate(t, sim.Options{}, func(w *world) {
		const partitions = 100
		w.CreateTopic(orders, partitions)
		spy := &signalSpy{name: strategy.SignalLoadWork}
		spy.Within = strategy.ConstraintsFunc(func(table *strategy.Table) strategy.Constraints {
			members := table.Group.Members
			return strategy.Constraints{Eligible: func(m, p int) bool {
				switch {
				case p == 0:
					return members[m].InstanceID == "a"
				case p == 1 && len(members) == 3:
					return members[m].InstanceID == "c"
				}
				return members[m].InstanceID == "b"
			}}
		})
		start := func(instance string, a strategy.Assignor) {
			config := consumer.Config{InstanceID: instance, Assignors: []strategy.Assignor{strategy.Cooperative(a)}}
			(&service{config: config, handle: oneAtATime(nil)}).start(w)
		}
		start("a", spy)
		time.Sleep(10 * time.Second)
		start("b", spy)
		time.Sleep(joinAfter)
		start("c", unmeasured{spy.Assignor})
		time.Sleep(7 * time.Second)
		w.feed(3*time.Second, 0, 0, 0, 2)
		got := spy.latest()[3]
		if got == 0 {
			t.Errorf("work of the partition, 3 s after it woke = 0, want more")
		}
	})
}

// An unmeasured assignor has the name of load, but its member does not measure.
type unmeasured struct{ load.Assignor }

func (unmeasured) Signals() []string { return nil }

// The partitions wake at different times between two readings of all reports.
func TestLeaderSeesAnIdlePartitionWake(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		const partitions = 100
		w.CreateTopic(orders, partitions)
		spy := &signalSpy{name: strategy.SignalLoadWork}
		config := consumer.Config{Assignors: []strategy.Assignor{spy}}
		(&service{config: config}).start(w)
		time.Sleep(10 * time.Second)
		other := (&service{config: config, handle: oneAtATime(nil)}).start(w)
		time.Sleep(time.Minute)
		for _, p := range other.Owned()[0].Partitions[10:14] {
			records := slices.Repeat([]int{0}, partitions)
			records[p] = 2
			w.feed(3*time.Second, records...)
			got := spy.latest()[p]
			if got == 0 {
				t.Errorf("work of partition %d, 3 s after it woke = 0, want more", p)
			}
			time.Sleep(4 * time.Second)
		}
	})
}
