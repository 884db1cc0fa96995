package assignors

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A talker is an assignor whose UserData and OnAssignment hooks the test sets.
type talker struct {
	strategy.Assignor
	userData func() ([]byte, error)
	received func(strategy.Received)
	assigns  func(*strategy.Group)
}

func (k *talker) Unwrap() strategy.Assignor         { return k.Assignor }
func (k *talker) UserData([]string) ([]byte, error) { return k.userData() }

func (k *talker) OnAssignment(r strategy.Received) {
	if k.received != nil {
		k.received(r)
	}
}

func (k *talker) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if k.assigns != nil {
		k.assigns(g)
	}
	return k.Assignor.Assign(ctx, g)
}

func newTalker() *talker {
	return &talker{
		Assignor: strategy.Cooperative(sticky.Assignor{}), userData: func() ([]byte, error) { return nil, nil },
	}
}

// The member keeps working while its assignor's UserData hook is slow.
func TestSlowUserData(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		k := newTalker()
		release := make(chan struct{})
		free := sync.OnceFunc(func() { close(release) })
		defer free()
		var asked atomic.Int32
		k.userData = func() ([]byte, error) {
			if asked.Add(1) == 2 { // the second call comes after the first assignment
				<-release
			}
			return nil, nil
		}
		cfg.Assignors = []strategy.Assignor{k}
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)
		a.Polls("commits", func() bool {
			return !slices.ContainsFunc(a.Stats().Partitions, func(p consumer.PartitionStats) bool {
				return p.Committed != 5
			})
		})
		if asked.Load() != 2 {
			t.Fatalf("it was asked %d times", asked.Load())
		}
		free()
		a.Closes()
	})
}

// The assignor's UserData hook is slow, and returns the generation of the
// member's last assignment. In every rebalance, the leader must find the
// previous generation in that user data.
func TestUserDataIsOfTheLastAssignment(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6, Records: []int{5}})
		var rounds atomic.Int32
		member := func(name string) *member {
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.HandOver.Off = true // without hand-over, the second rebalance round starts immediately
			k := newTalker()
			last := strategy.NoGeneration // not locked: the calls are made one after another
			k.received = func(r strategy.Received) { last = r.Generation }
			k.userData = func() ([]byte, error) {
				time.Sleep(50 * time.Millisecond)
				return strconv.AppendInt(nil, int64(last), 10), nil
			}
			k.assigns = func(g *strategy.Group) {
				rounds.Add(1)
				for _, m := range g.Members {
					if want := strconv.Itoa(int(m.Generation)); string(m.UserData) != want {
						t.Errorf("in generation %d %s says %q, and was told of %s last",
							g.Generation, m.ID, m.UserData, want)
					}
				}
			}
			cfg.Assignors = []strategy.Assignor{k}
			return start(t, name, cfg, nil)
		}
		a := member("a")
		a.WaitOwned(6)
		b := member("b")
		a.WaitOwned(3)
		b.WaitOwned(3)
		b.Closes()
		a.WaitOwned(6)
		if rounds.Load() < 4 {
			t.Errorf("there were %d rounds", rounds.Load())
		}
	})
}

// Callbacks run only after the assignor's slow OnAssignment hook has returned.
func TestToldBeforeCallbacks(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		k := newTalker()
		var told atomic.Bool
		k.received = func(strategy.Received) {
			time.Sleep(100 * time.Millisecond)
			told.Store(true)
		}
		cfg.Assignors = []strategy.Assignor{k}
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			if !told.Load() {
				t.Error("partitions are assigned, and the assignor was not told")
			}
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
	})
}

// If the UserData hook never returns, the member still joins and consumes, and
// other members can join too.
func TestAssignorThatDoesNotReturn(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		k := newTalker()
		forever := make(chan struct{})
		defer close(forever)
		var asked atomic.Int32
		k.userData = func() ([]byte, error) {
			asked.Add(1)
			<-forever
			return nil, nil
		}
		cfg.Assignors = []strategy.Assignor{k}
		var logged apitest.Log
		cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		apitest.OnceEach(t, 10, a, b)
		a.Closes()
		if n := logged.Count("hook has not returned"); n != 1 || asked.Load() != 1 {
			t.Errorf("it was asked %d times, and %d lines are logged about it", asked.Load(), n)
		}
		embeddedtest.Eventually(t, "b has all", func() bool {
			return len(b.Owned()) == 1 && strategy.Count(b.Owned()) == 2
		})
	})
}

// A waiting assignor blocks in Assign until the test releases it.
type waiting struct {
	strategy.Assignor
	asked chan chan struct{} // closing a received channel releases one Assign call
	free  chan struct{}      // once it is closed, Assign no longer blocks
}

func (w waiting) Unwrap() strategy.Assignor { return w.Assignor }

func (w waiting) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	release := make(chan struct{})
	w.asked <- release
	select {
	case <-release:
	case <-w.free:
	}
	return w.Assignor.Assign(ctx, g)
}

// A member joins while the leader computes an assignment. The computation
// finishes during the next rebalance, and its stale result must not be sent.
func TestPlanOfARoundThatIsOver(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		asked, free := make(chan chan struct{}, 10), make(chan struct{})
		cfg.Assignors = []strategy.Assignor{waiting{strategy.Cooperative(sticky.Assignor{}), asked, free}}
		a := start(t, "a", cfg, nil)
		first := <-asked
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		second := <-asked
		close(first)
		time.Sleep(100 * time.Millisecond) // time for the stale assignment to be sent by mistake
		close(second)
		close(free) // on a busy machine there is a third round
		for _, m := range []*member{a, b} {
			m.Sees("a partition of its own", func(e consumer.Event) bool {
				r, ok := e.(consumer.RebalanceEnded)
				if ok && len(r.Assigned) != 1 {
					t.Errorf("%s was assigned %v", m.Name, r.Assigned)
				}
				return ok
			})
			m.WaitOwned(1)
		}
		apitest.OnceEach(t, 10, a, b)
	})
}

// TestTimeOfAnAssignor checks the assignor's deadline, with and without a
// fallback.
func TestTimeOfAnAssignor(t *testing.T) {
	for _, c := range []struct {
		why               string
		assign, rebalance time.Duration // AssignTimeout and RebalanceTimeout
		behind            []strategy.Assignor
		most              time.Duration
	}{
		{"alone", time.Hour, 0, nil, time.Hour},
		{"with one behind", time.Hour, 0, []strategy.Assignor{sticky.Assignor{}}, time.Hour / 2},
		{"by default", 0, 0, []strategy.Assignor{sticky.Assignor{}}, 5 * time.Second},
		{"where members have less time", 0, 6 * time.Second, []strategy.Assignor{sticky.Assignor{}}, time.Second},
	} {
		embeddedtest.RunVirtual(t, c.why, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.AssignTimeout, cfg.RebalanceTimeout = c.assign, c.rebalance
			left := make(chan time.Duration, 10)
			cfg.Assignors = []strategy.Assignor{
				strategy.Fallback(hurried{strategy.Cooperative(sticky.Assignor{}), left}, c.behind...),
			}
			if c.behind == nil {
				cfg.Assignors = []strategy.Assignor{hurried{strategy.Cooperative(sticky.Assignor{}), left}}
			}
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			if got := <-left; got > c.most || got <= 0 {
				t.Errorf("it has %v, and may have %v", got, c.most)
			}
		})
	}
}

// hurried is an assignor that reports the time left until its deadline.
type hurried struct {
	strategy.Assignor
	left chan<- time.Duration
}

func (h hurried) Unwrap() strategy.Assignor { return h.Assignor }

func (h hurried) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	deadline, _ := ctx.Deadline()
	h.left <- time.Until(deadline)
	return h.Assignor.Assign(ctx, g)
}
