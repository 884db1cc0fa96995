package saramagroup_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A leastLoaded strategy gives everything to the member that sends the lowest load.
// It records its calls with its handler's.
type leastLoaded struct {
	*handler
	load     atomic.Int32
	lastLoad atomic.Int32 // plus 1, so that 0 means none
	broken   atomic.Bool  // the next Plan fails
}

func (*leastLoaded) Name() string { return "least-loaded" }

func (s *leastLoaded) SubscriptionUserData([]string) ([]byte, error) {
	// The manual lists the other calls: Sarama's for each attempt to join, and
	// ours after each assignment.
	if s.lastLoad.Swap(s.load.Load()+1) != s.load.Load()+1 {
		s.note("new load")
	}
	return fmt.Appendf(nil, "%02d", s.load.Load()), nil
}

func (s *leastLoaded) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	if s.broken.Swap(false) {
		return nil, errBroken
	}
	var seen []string
	best := ""
	for _, id := range slices.Sorted(maps.Keys(members)) {
		m := members[id]
		seen = append(seen, fmt.Sprintf("%.1s=%s owns %d", id, m.UserData, len(m.OwnedPartitions)))
		if best == "" || string(m.UserData) < string(members[best].UserData) {
			best = id
		}
	}
	s.note("plan %v for %s", slices.Collect(maps.Values(topics)), strings.Join(seen, ", "))
	return sarama.BalanceStrategyPlan{best: topics}, nil
}

func (s *leastLoaded) AssignmentData(id string, topics map[string][]int32, generation int32) ([]byte, error) {
	s.note("tell %.1s %v in %d", id, slices.Collect(maps.Values(topics)), generation)
	return []byte("yours"), nil
}

func (s *leastLoaded) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	time.Sleep(time.Millisecond) // Setup must wait
	s.note("assigned %v %q in %d", slices.Collect(maps.Values(a.Topics)), a.UserData, generation)
}

func (r *rig) groupWithLoad(id string, load int32) (sarama.ConsumerGroup, *leastLoaded) {
	s := &leastLoaded{handler: &handler{quiet: true}}
	s.load.Store(load)
	r.adjust = func(c *sarama.Config) { c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{s} }
	return r.group(id), s
}

// playLoads returns the calls of two members, of which one is idle. The leader's
// load rises before the other joins. It then falls, and the leader cancels Consume.
func playLoads(r *rig, settle func()) (calls [2]string) {
	leader, a := r.groupWithLoad("a", 0)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	cancelled := make(chan error, 1)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = leader.Consume(ctx, []string{r.name}, a)
		}
		cancelled <- err
	}()
	r.await(a.handler, "setup", 1)
	settle()
	a.load.Store(90)
	follower, b := r.groupWithLoad("b", 10)
	r.loop(follower, b)
	r.await(a.handler, "setup", 2)
	r.await(b.handler, "setup", 1)
	settle()
	a.load.Store(5)
	cancel()
	r.must(<-cancelled)
	r.loop(leader, a)
	r.await(a.handler, "setup", 3)
	r.await(b.handler, "setup", 2)
	return [2]string{a.String(), b.String()}
}

func TestStrategiesSeeTheSame(t *testing.T) {
	want := [2]string{
		`new load; plan [[0]] for a=00 owns 0; tell a [[0]] in 1; assigned [[0]] "yours" in 1; ` +
			`setup [0]; cleanup [0]; ` +
			`new load; plan [[0]] for a=90 owns 0, b=10 owns 0; tell b [[0]] in 2; assigned [] "" in 2; ` +
			`setup []; cleanup []; ` +
			`new load; plan [[0]] for a=05 owns 0, b=10 owns 0; tell a [[0]] in 3; assigned [[0]] "yours" in 3; ` +
			`setup [0]`,
		`new load; assigned [[0]] "yours" in 2; setup [0]; cleanup [0]; assigned [] "" in 3; setup []`,
	}
	t.Run("sarama", func(t *testing.T) {
		r := newRig(t, embeddedCluster(t), nil, 1)
		r.equal("calls", playLoads(r, func() {}), want)
	})
	embeddedtest.RunVirtual(t, "default", func(t *testing.T) {
		r := newRig(t, embeddedCluster(t), kinds["default"], 1)
		r.equal("calls", playLoads(r, synctest.Wait), want)
	})
}

func TestOnlyALeadersOwnStrategyPlansAgain(t *testing.T) {
	for _, kind := range []string{"default", "hand-over"} {
		for who, want := range map[string]int32{"leader": 1, "follower": 0, "leader with range": 0} {
			embeddedtest.RunVirtual(t, kind+"/"+who, func(t *testing.T) {
				r := newRig(t, embeddedCluster(t), kinds[kind], 1)
				g := r.group("a")
				if who == "follower" {
					r.loop(r.groupWithLoad("b", 50))
					time.Sleep(time.Minute)
				}
				if who != "leader with range" {
					g, _ = r.groupWithLoad("a", 0)
				}
				var generations []int32
				for len(generations) < 2 {
					ctx, cancel := context.WithCancel(t.Context())
					r.must(g.Consume(ctx, []string{r.name}, &handler{consume: func(s session, _ claim) error {
						generations = append(generations, s.GenerationID())
						cancel()
						return nil
					}}))
					cancel()
				}
				r.equal("rebalances between the sessions", generations[1]-generations[0], want)
			})
		}
	}
}

func TestAFailedPlanLogsWhatHappened(t *testing.T) {
	for _, kind := range []string{"default", "hand-over"} {
		embeddedtest.RunVirtual(t, kind, func(t *testing.T) {
			r := newRig(t, embeddedCluster(t), kinds[kind], 1)
			g, s := r.groupWithLoad("a", 0)
			r.cancelInClaim(g)
			s.broken.Store(true)
			if err := g.Consume(t.Context(), []string{r.name}, s); !errors.Is(err, errBroken) {
				t.Errorf("Consume = %v, want the error of Plan", err)
			}
			log := r.log.String()
			for _, untrue := range []string{"last resort", "trying the next", "expired"} {
				if strings.Contains(log, untrue) {
					t.Errorf("the log says %q, want only that the assignor failed", untrue)
				}
			}
		})
	}
}
