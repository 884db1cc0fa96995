package assignors

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/assignortest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A soleMember is the only member of its group. It notes the user data that its
// assignor last saw.
type soleMember struct {
	*member
	t    *testing.T
	seen atomic.Value
}

// startSoleMember starts a member with assignor, which is hooks or wraps it.
func startSoleMember(t *testing.T, hooks *hookAssignor, assignor strategy.Assignor) *soleMember {
	m := &soleMember{t: t}
	hooks.onAssign = func(g *strategy.Group) { m.seen.Store(string(g.Members[0].UserData)) }

	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Assignors = []strategy.Assignor{assignor}
	m.member = start(t, "a", cfg, nil)
	return m
}

// wantUserData waits for a rebalance, and checks the user data in its input.
func (m *soleMember) wantUserData(want string) {
	m.t.Helper()
	time.Sleep(10 * time.Second)
	if got := m.seen.Swap("no rebalance"); got != want {
		m.t.Errorf("the assignor saw %q, want %q", got, want)
	}
}

func (m *soleMember) rejoin() {
	m.t.Helper()
	if err := m.Rejoin("test"); err != nil {
		m.t.Fatal(err)
	}
}

// rejoinWith rejoins, and checks the user data that the member sends.
func (m *soleMember) rejoinWith(want string) {
	m.t.Helper()
	m.rejoin()
	m.wantUserData(want)
}

// If the hook fails or is late, the member sends its previous user data.
func TestRejoinSendsTheLatestUserData(t *testing.T) {
	for next, want := range map[string]string{"new": "new", "error": "old", "panic": "old", "late": "old"} {
		embeddedtest.RunVirtual(t, next, func(t *testing.T) {
			var state atomic.Value
			state.Store("old")
			assignor := newHookAssignor()
			assignor.userData = func() ([]byte, error) {
				switch state.Load() {
				case "error":
					return nil, errors.New("broken")
				case "panic":
					panic("broken")
				case "late":
					time.Sleep(3 * time.Second)
				}
				return fmt.Append(nil, state.Load()), nil
			}

			m := startSoleMember(t, assignor, assignor)
			m.wantUserData("old")

			state.Store(next)
			m.rejoinWith(want)
		})
	}
}

func TestSlowUserDataMissesNoAssignment(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var delay atomic.Int64
		var assignments atomic.Int32
		assignor := newHookAssignor()
		assignor.onAssignment = func(strategy.Received) { assignments.Add(1) }
		assignor.userData = func() ([]byte, error) {
			time.Sleep(time.Duration(delay.Load()))
			return fmt.Append(nil, "received ", assignments.Load()), nil
		}

		m := startSoleMember(t, assignor, assignor)
		m.wantUserData("received 0")

		delay.Store(int64(3 * time.Second))
		m.rejoinWith("received 1")
		m.rejoinWith("received 2")
		m.rejoinWith("received 3")
	})
}

func TestRefreshKeepsALateCopyOfUserData(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var delay atomic.Int64
		assignor := newHookAssignor()
		assignor.userData = func() ([]byte, error) {
			time.Sleep(time.Duration(delay.Load()))
			return []byte("data"), nil
		}
		m := startSoleMember(t, assignor, assignor)
		m.wantUserData("data")

		// The refresh takes until 3 s, and the call after the assignment until
		// 6 s.
		delay.Store(int64(3 * time.Second))
		m.rejoin()
		time.Sleep(4500 * time.Millisecond)

		m.rejoinWith("data")
	})
}

// Each call of the hook returns other user data.
func TestChangingUserDataCausesNoFurtherRebalance(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		var calls atomic.Int32
		var last *member
		for _, name := range []string{"a", "b", "c"} {
			assignor := newHookAssignor()
			assignor.userData = func() ([]byte, error) { return fmt.Append(nil, calls.Add(1)), nil }
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{assignor}
			last = start(t, name, cfg, nil)
			time.Sleep(10 * time.Second)
		}
		before := last.Stats().Generation

		if err := last.Rejoin("test"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)

		if got := last.Stats().Generation - before; got != 1 {
			t.Errorf("Rejoin caused %d rebalances, want 1", got)
		}
	})
}

// A slowPlugin takes longer to start than a hook may take. Its user data is the
// generation of its last assignment.
type slowPlugin struct {
	*hookAssignor
	readyAt  atomic.Pointer[time.Time]
	upgraded atomic.Bool
}

func newSlowPlugin() *slowPlugin {
	p := &slowPlugin{hookAssignor: newHookAssignor()}
	var generation atomic.Int32
	p.onAssignment = func(r strategy.Received) { generation.Store(r.Generation) }
	p.userData = func() ([]byte, error) {
		err := p.Start(context.Background())
		return fmt.Append(nil, "after ", generation.Load()), err
	}

	p.restart()
	return p
}

func (p *slowPlugin) restart() { p.readyAt.Store(new(time.Now().Add(7 * time.Second))) }

func (p *slowPlugin) HostTraits() call.Traits {
	version := func() string { return fmt.Sprint("upgraded: ", p.upgraded.Load()) }
	return (&assignortest.Plugin{OnStart: p.Start, Supplier: version}).Traits()
}

func (p *slowPlugin) Start(ctx context.Context) error {
	select {
	case <-time.After(time.Until(*p.readyAt.Load())):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestUserDataOfASlowPlugin(t *testing.T) {
	embeddedtest.RunVirtual(t, "start and restart", func(t *testing.T) {
		plugin := newSlowPlugin()
		m := startSoleMember(t, plugin.hookAssignor, plugin)
		m.wantUserData("after 0")

		plugin.restart()

		m.rejoinWith("after 1")
		m.rejoinWith("after 2")
	})

	embeddedtest.RunVirtual(t, "upgrade", func(t *testing.T) {
		plugin := newSlowPlugin()
		m := startSoleMember(t, plugin.hookAssignor, plugin)
		m.wantUserData("after 0")

		plugin.upgraded.Store(true)
		plugin.OnAssignment(strategy.Received{}) // the new version remembers nothing

		m.rejoinWith("after 1")
		m.rejoinWith("after 2")
	})

	embeddedtest.RunVirtual(t, "Close does not wait", func(t *testing.T) {
		plugin := newSlowPlugin()
		m := startSoleMember(t, plugin.hookAssignor, plugin)
		time.Sleep(time.Second)

		apitest.TakesAtMost(t, time.Second, "Close", m.Closes)
	})

	embeddedtest.RunVirtual(t, "under Sarama", func(t *testing.T) {
		balancer := attachedStrategy(t, startCluster(t), newSlowPlugin(), slog.New(slog.DiscardHandler))

		data := apitest.SubscriptionUserData(t, balancer, "orders")

		if !bytes.Contains(data, []byte("after 0")) {
			t.Errorf("SubscriptionUserData() = %q, want the plugin's data in it", data)
		}
	})
}
