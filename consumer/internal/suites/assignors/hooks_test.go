package assignors

import (
	"context"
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

// A hookAssignor is a cooperative sticky assignor whose hooks the test sets.
type hookAssignor struct {
	strategy.Assignor
	userData     func() ([]byte, error)
	onAssignment func(strategy.Received)
	onAssign     func(*strategy.Group) // sees the input of each Assign call
}

func newHookAssignor() *hookAssignor {
	return &hookAssignor{
		Assignor: strategy.Cooperative(sticky.Assignor{}),
		userData: func() ([]byte, error) { return nil, nil },
	}
}

func (h *hookAssignor) Unwrap() strategy.Assignor         { return h.Assignor }
func (h *hookAssignor) UserData([]string) ([]byte, error) { return h.userData() }

func (h *hookAssignor) OnAssignment(r strategy.Received) {
	if h.onAssignment != nil {
		h.onAssignment(r)
	}
}

func (h *hookAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if h.onAssign != nil {
		h.onAssign(g)
	}
	return h.Assignor.Assign(ctx, g)
}

func TestMemberConsumesWhileUserDataBlocks(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		blocked := make(chan struct{})
		release := sync.OnceFunc(func() { close(blocked) })
		var calls atomic.Int32
		assignor := newHookAssignor()
		assignor.userData = func() ([]byte, error) {
			if calls.Add(1) == 2 { // the second call comes after the first assignment
				<-blocked
			}
			return nil, nil
		}

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{assignor}
		defer release()
		a := start(t, "a", cfg, nil)

		a.WaitRecords(10)
		a.Polls("commits", func() bool {
			return !slices.ContainsFunc(a.Stats().Partitions, func(p consumer.PartitionStats) bool {
				return p.Committed != 5
			})
		})
		if got := calls.Load(); got != 2 {
			t.Fatalf("UserData was called %d times, want 2", got)
		}

		release()
		a.Closes()
	})
}

// The assignor's UserData hook is slow, and returns the generation of the
// member's last assignment. In every rebalance, the leader must find the
// previous generation in that user data.
func TestUserDataReflectsTheLastAssignment(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6, Records: []int{5}})
		var rounds atomic.Int32
		checkRound := func(g *strategy.Group) {
			rounds.Add(1)
			for _, m := range g.Members {
				if want := strconv.Itoa(int(m.Generation)); string(m.UserData) != want {
					t.Errorf("generation %d: UserData of %s = %q, want %q", g.Generation, m.ID, m.UserData, want)
				}
			}
		}

		join := func(name string) *member {
			last := strategy.NoGeneration // not locked: the hooks run one after another
			assignor := newHookAssignor()
			assignor.onAssign = checkRound
			assignor.onAssignment = func(r strategy.Received) { last = r.Generation }
			assignor.userData = func() ([]byte, error) {
				time.Sleep(50 * time.Millisecond)
				return strconv.AppendInt(nil, int64(last), 10), nil
			}

			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.HandOver.Off = true // without hand-over, the second rebalance round starts immediately
			cfg.Assignors = []strategy.Assignor{assignor}
			return start(t, name, cfg, nil)
		}

		a := join("a")
		a.WaitOwned(6)
		b := join("b")
		a.WaitOwned(3)
		b.WaitOwned(3)
		b.Closes()
		a.WaitOwned(6)

		// The first join and the leave take one round each. The second join
		// moves partitions, which takes two.
		if got := rounds.Load(); got < 4 {
			t.Errorf("Assign was called %d times, want at least 4", got)
		}
	})
}

func TestCallbacksWaitForOnAssignment(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var returned atomic.Bool
		assignor := newHookAssignor()
		assignor.onAssignment = func(strategy.Received) {
			time.Sleep(100 * time.Millisecond)
			returned.Store(true)
		}

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{assignor}
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			if !returned.Load() {
				t.Error("OnAssign ran before the assignor's OnAssignment returned, want it after")
			}
			return nil
		}}

		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
	})
}

func TestGroupWorksIfUserDataNeverReturns(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		forever := make(chan struct{})
		defer close(forever)
		var calls atomic.Int32
		assignor := newHookAssignor()
		assignor.userData = func() ([]byte, error) {
			calls.Add(1)
			<-forever
			return nil, nil
		}

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{assignor}
		logged := apitest.LogTo(&cfg)

		// The member joins and consumes, and another member can join too.
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		apitest.OnceEach(t, 10, a, b)

		a.Closes()

		logged.HasLines(t, "hook has not returned", 1)
		if got := calls.Load(); got != 1 {
			t.Errorf("UserData was called %d times, want 1", got)
		}
		embeddedtest.Eventually(t, "b owns both partitions", func() bool {
			return len(b.Owned()) == 1 && strategy.Count(b.Owned()) == 2
		})
	})
}

func TestStuckHookDelaysOnlyOneRebalance(t *testing.T) {
	for _, hook := range []string{"UserData", "OnAssignment"} {
		embeddedtest.RunVirtual(t, hook, func(t *testing.T) {
			var stuck atomic.Bool
			release := make(chan struct{})
			block := func(name string) {
				if name == hook && stuck.Load() {
					<-release
				}
			}

			var onAssignmentCalls, userDataCalls atomic.Int32
			assignor := newHookAssignor()
			assignor.onAssignment = func(strategy.Received) {
				block("OnAssignment")
				onAssignmentCalls.Add(1)
			}
			assignor.userData = func() ([]byte, error) {
				block("UserData")
				userDataCalls.Add(1)
				return nil, nil
			}
			m := startSoleMember(t, assignor, assignor)
			m.wantUserData("")

			// Only the first rebalance may wait for the stuck hook.
			stuck.Store(true)
			m.rejoinWith("")
			for range 3 {
				before := m.Stats().Generation
				m.rejoin()
				time.Sleep(time.Second)
				if got := m.Stats().Generation; got == before {
					t.Errorf("got generation %d a second after Rejoin, want a later one", got)
				}
			}

			// Once released, the assignor receives every assignment it missed.
			userDataCalls.Store(0)
			close(release)
			time.Sleep(time.Second)
			if got, want := onAssignmentCalls.Load(), m.Stats().Generation; got != want {
				t.Errorf("got %d calls of OnAssignment, want %d", got, want)
			}
			if got := userDataCalls.Load(); got > 2 {
				t.Errorf("got %d calls of UserData, want at most the stuck one and the latest", got)
			}
		})
	}
}
