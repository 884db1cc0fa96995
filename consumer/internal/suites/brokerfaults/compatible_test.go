package brokerfaults_test

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// onEachService runs a test on Kafka and on each imitation of another service.
func onEachService(t *testing.T, test func(w *world)) {
	for _, s := range append([]sim.Service{sim.Kafka}, sim.Services...) {
		t.Run(cmp.Or(string(s), "Kafka"), func(t *testing.T) { simulate(t, sim.Options{Service: s}, test) })
	}
}

// With two members, the added partition may leave the leader's own assignment
// unchanged.
func TestRestartedStaticMembersReadAddedPartitions(t *testing.T) {
	for _, size := range []struct{ members, partitions int }{{1, 2}, {2, 2}, {2, 3}} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			onEachService(t, func(w *world) {
				startAll := func() {
					for i := range size.members {
						w.start(setup{config: consumer.Config{InstanceID: fmt.Sprint("pod", i)}})
					}
				}
				w.CreateTopic(orders, size.partitions)
				startAll()
				w.expectHandled(time.Minute, w.produceAll(size.partitions, 5))
				for _, a := range w.apps {
					a.stop()
				}
				w.AddPartitions(orders, 1)
				startAll()
				w.expectHandled(20*time.Second, w.produceAll(size.partitions+1, 5))
				w.expectNoRepeats()
			})
		})
	}
}

func TestLongRebalanceIsNoOutage(t *testing.T) {
	onEachService(t, func(w *world) {
		s := setup{config: consumer.Config{SessionTimeout: time.Minute, RebalanceTimeout: 2 * time.Minute}}
		a := readThree(w, s)
		dead := w.start(s)
		time.Sleep(20 * time.Second)
		dead.crash()
		w.start(s)
		w.expectHandled(65*time.Second, w.produceAll(3, 10))
		if lost := eventsOf[consumer.CoordinatorLost](a); len(lost) > 0 {
			w.t.Errorf("the coordinator was reported as unavailable: %v", lost)
		}
		a.expectNoLoss()
	})
}

func TestLostJoinOrSyncIsSentAgain(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup} {
		t.Run(key.Name(), func(t *testing.T) {
			onEachService(t, func(w *world) {
				a := readThree(w, setup{})
				w.Ignore(key)
				w.AddPartitions(orders, 1)
				time.Sleep(12 * time.Second)
				w.Ignore()
				w.expectHandled(15*time.Second, w.produceAll(4, 10))
				a.expectNoLoss()
			})
		})
	}
}

// A lingeringAssignor takes longer than several heartbeats.
type lingeringAssignor struct{ strategy.Assignor }

func (a lingeringAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(3500 * time.Millisecond)
	return a.Assignor.Assign(ctx, g)
}

func TestHeartbeatsDoNotInterruptTheAssignor(t *testing.T) {
	onEachService(t, func(w *world) {
		a := readThree(w, setup{config: consumer.Config{
			HeartbeatInterval: time.Second, Assignors: []strategy.Assignor{lingeringAssignor{sticky.Assignor{}}},
		}})
		time.Sleep(time.Minute)
		if failed := eventsOf[consumer.AssignorFailed](a); len(failed) > 0 {
			w.t.Errorf("the assignor failed: %v", failed)
		}
	})
}

// A diskless broker keeps serving a partition that it no longer leads.
func TestLeaderInMetadataIsFollowed(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		onEachService(t, func(w *world) {
			a := readThree(w, setup{api: via})
			w.Elect(at(1), 2)
			time.Sleep(15 * time.Second)
			if moves := eventsOf[consumer.LeaderMoved](a); len(moves) != 1 {
				w.t.Errorf("leader moves: %v, want one", moves)
			}
			w.Isolate(1, true)
			w.expectHandled(time.Second, w.Produce(at(1), 10))
			w.expectNoRepeats()
		})
	})
}
