package brokerfaults_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

var fromLatest = setup{config: consumer.Config{Start: latest}}

// growAndWrite adds partitions 2 to 5 to the "orders" topic, and produces
// records to them.
func growAndWrite(w *world) (ids []sim.RecordID) {
	w.AddPartitions(orders, 4)
	for p := 2; p < 6; p++ {
		ids = append(ids, w.Produce(at(p), 10)...)
	}
	return ids
}

func TestAddedPartitionsGoToNewMember(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		w.produceAll(2, 10)
		w.start(fromLatest)
		w.expectCommitted(at(0), 10)
		ids := growAndWrite(w)
		second := w.start(fromLatest)
		w.expectHandled(30*time.Second, ids)
		if len(second.consumer.Owned()) == 0 {
			w.t.Error("the new member owns nothing")
		}
	})
}

// Without commits, only the first member knows which partitions are new.
func TestAddedPartitionsBeforeAnyCommit(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		s := setup{config: consumer.Config{Start: latest, Commits: consumer.CommitManual}}
		w.CreateTopic(orders, 2)
		w.start(s)
		time.Sleep(5 * time.Second)
		ids := growAndWrite(w)
		w.start(s)
		w.expectHandled(30*time.Second, ids)
	})
}

func TestPartitionsAddedWhileGroupIsDown(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		w.produceAll(2, 10)
		first := w.start(fromLatest)
		w.expectCommitted(at(0), 10)
		first.stop()
		ids := growAndWrite(w)
		w.start(fromLatest)
		w.start(fromLatest)
		w.expectHandled(30*time.Second, ids)
	})
}

// Members start one after another, so a member may find commits for only some
// partitions. It must not mistake the other partitions for newly added
// partitions.
func TestFirstStartStaysAtLatest(t *testing.T) {
	for _, gap := range []time.Duration{0, time.Second, 3 * time.Second, 3100 * time.Millisecond, 5 * time.Second} {
		t.Run(gap.String(), func(t *testing.T) {
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 6)
				old := w.produceAll(6, 10)
				for range 3 {
					w.start(fromLatest)
					time.Sleep(gap)
				}
				time.Sleep(30 * time.Second)
				w.expectHandled(10*time.Second, w.produceAll(6, 1))
				if n := len(old) - len(w.handled.missing(old)); n > 0 {
					w.t.Errorf("%d records from before the start were handled", n)
				}
			})
		})
	}
}

// denyTopics has a broker report every topic as unknown for three seconds, and
// expects reading to resume afterwards.
func denyTopics(w *world, broker int32) {
	w.t.Helper()
	w.expectHandled(10*time.Second, w.produceAll(3, 10))
	time.Sleep(2 * time.Second)
	w.ForgetTopics(broker)
	time.Sleep(3 * time.Second)
	w.Refresh(broker)
	w.expectHandled(15*time.Second, w.produceAll(3, 10))
	for p := range 3 {
		w.expectCommitted(at(p), w.Log(at(p)).End())
	}
}

func TestOneBrokerDeniesTopic(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 3)
			a := w.start(setup{api: via})
			for broker := range int32(3) { // try each broker, because any of them may be serving the client's metadata
				denyTopics(w, broker)
			}
			a.expectNoLoss()
			w.expectNoRepeats()
		})
	})
}

// With one broker, the member cannot confirm elsewhere that the topic exists,
// so it may lose its partitions.
func TestOnlyBrokerDeniesTopic(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{Brokers: 1}, func(w *world) {
			w.CreateTopic(orders, 3)
			a := w.start(setup{api: via})
			denyTopics(w, 0)
			if via == viaRun {
				w.within(time.Second, a.consumer.Ready)
			}
		})
	})
}

func TestStartWhileOneBrokerKnowsNoTopics(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		for broker := range int32(3) {
			onBothVersions(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 3)
				ids := w.produceAll(3, 10)
				w.ForgetTopics(broker)
				a := w.start(setup{api: via})
				time.Sleep(10 * time.Second)
				w.Refresh(broker)
				w.expectHandled(5*time.Second, ids)
				if events := eventsOf[consumer.TopicMissing](a); len(events) > 0 {
					w.t.Errorf("got %+v", events[0])
				}
			})
		}
	})
}

// The leader assigns partitions that its periodic metadata refresh has not seen
// yet.
func TestJoinAfterGrowthSettles(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		a := readThree(w, setup{config: consumer.Config{TopicInterval: time.Hour}})
		time.Sleep(5 * time.Second)
		w.AddPartitions(orders, 3)
		w.start(setup{})
		w.expectHandled(20*time.Second, w.produceAll(6, 1))
		time.Sleep(time.Minute)
		if n := len(eventsOf[consumer.RebalanceEnded](a)); n > 4 {
			w.t.Errorf("the leader took part in %d rebalances", n)
		}
	})
}
