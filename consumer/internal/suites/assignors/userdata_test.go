package assignors

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A dataRig has one member, and notes the user data that its assignor last saw.
type dataRig struct {
	*member
	t    *testing.T
	seen atomic.Value
}

func newDataRig(t *testing.T, k *talker, a strategy.Assignor) *dataRig {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
	r := &dataRig{t: t}
	k.assigns = func(g *strategy.Group) { r.seen.Store(string(g.Members[0].UserData)) }
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Assignors = []strategy.Assignor{a}
	r.member = start(t, "a", cfg, nil)
	return r
}

func (r *dataRig) wantSeen(want string) {
	r.t.Helper()
	time.Sleep(10 * time.Second)
	if got := r.seen.Swap("no rebalance"); got != want {
		r.t.Errorf("the assignor saw %q, want %q", got, want)
	}
}

func (r *dataRig) rejoin() {
	r.t.Helper()
	if err := r.Rejoin("test"); err != nil {
		r.t.Fatal(err)
	}
}

func (r *dataRig) rejoinWith(want string) {
	r.t.Helper()
	r.rejoin()
	r.wantSeen(want)
}

func TestRejoinSendsTheLatestUserData(t *testing.T) {
	for next, want := range map[string]string{"new": "new", "error": "old", "panic": "old", "late": "old"} {
		embeddedtest.RunVirtual(t, next, func(t *testing.T) {
			var state atomic.Value
			state.Store("old")
			k := newTalker()
			k.userData = func() ([]byte, error) {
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
			r := newDataRig(t, k, k)
			r.wantSeen("old")
			state.Store(next)
			r.rejoinWith(want)
		})
	}
}

func TestSlowUserDataCostsNoAssignment(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var delay atomic.Int64
		var heard atomic.Int32
		k := newTalker()
		k.received = func(strategy.Received) { heard.Add(1) }
		k.userData = func() ([]byte, error) {
			time.Sleep(time.Duration(delay.Load()))
			return fmt.Append(nil, "heard ", heard.Load()), nil
		}
		r := newDataRig(t, k, k)
		r.wantSeen("heard 0")

		delay.Store(int64(3 * time.Second))
		r.rejoinWith("heard 1")
		r.rejoinWith("heard 2")
		r.rejoinWith("heard 3")
	})
}

func TestRefreshKeepsALateCopyOfUserData(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var delay atomic.Int64
		k := newTalker()
		k.userData = func() ([]byte, error) {
			time.Sleep(time.Duration(delay.Load()))
			return []byte("data"), nil
		}
		r := newDataRig(t, k, k)
		r.wantSeen("data")

		// The refresh takes until 3 s, and the call after the assignment until 6 s.
		delay.Store(int64(3 * time.Second))
		r.rejoin()
		time.Sleep(4500 * time.Millisecond)
		r.rejoinWith("data")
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

			var heard, asked atomic.Int32
			k := newTalker()
			k.received = func(strategy.Received) {
				block("OnAssignment")
				heard.Add(1)
			}
			k.userData = func() ([]byte, error) {
				block("UserData")
				asked.Add(1)
				return nil, nil
			}
			r := newDataRig(t, k, k)
			r.wantSeen("")

			stuck.Store(true)
			r.rejoinWith("")
			for range 3 {
				before := r.Stats().Generation
				r.rejoin()
				time.Sleep(time.Second)
				if got := r.Stats().Generation; got == before {
					t.Errorf("got generation %d a second after Rejoin, want a later one", got)
				}
			}

			asked.Store(0)
			close(release)
			time.Sleep(time.Second)
			if got, want := heard.Load(), r.Stats().Generation; got != want {
				t.Errorf("got %d calls of OnAssignment, want %d", got, want)
			}
			if got := asked.Load(); got > 2 {
				t.Errorf("got %d calls of UserData, want at most the stuck one and the latest", got)
			}
		})
	}
}

func TestRestlessUserDataSettles(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		var calls atomic.Int32
		var last *member
		for _, name := range []string{"a", "b", "c"} {
			k := newTalker()
			k.userData = func() ([]byte, error) { return fmt.Append(nil, calls.Add(1)), nil }
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{k}
			last = start(t, name, cfg, nil)
			time.Sleep(10 * time.Second)
		}
		before := last.Stats().Generation
		err := last.Rejoin("test")
		time.Sleep(30 * time.Second)
		if got := last.Stats().Generation - before; err != nil || got != 1 {
			t.Errorf("Rejoin = %v, and caused %d rebalances, want 1", err, got)
		}
	})
}

// A slowPlugin takes longer to start than a hook may take. Its user data is the
// generation of its last assignment.
type slowPlugin struct {
	*talker
	readyAt  atomic.Pointer[time.Time]
	upgraded atomic.Bool
}

func newSlowPlugin() *slowPlugin {
	p := &slowPlugin{talker: newTalker()}
	var generation atomic.Int32
	p.received = func(r strategy.Received) { generation.Store(r.Generation) }
	p.userData = func() ([]byte, error) {
		err := p.Start(context.Background())
		return fmt.Append(nil, "after ", generation.Load()), err
	}
	p.restart()
	return p
}

func (p *slowPlugin) restart()                           { p.readyAt.Store(new(time.Now().Add(7 * time.Second))) }
func (*slowPlugin) Hooks() (userData, onAssignment bool) { return true, true }

func (p *slowPlugin) Start(ctx context.Context) error {
	if version := optional.Supplier(ctx); version != nil && p.upgraded.Load() {
		*version = "2"
	}
	select {
	case <-time.After(time.Until(*p.readyAt.Load())):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestUserDataOfASlowPlugin(t *testing.T) {
	embeddedtest.RunVirtual(t, "start and restart", func(t *testing.T) {
		p := newSlowPlugin()
		r := newDataRig(t, p.talker, p)
		r.wantSeen("after 0")
		p.restart()
		r.rejoinWith("after 1")
		r.rejoinWith("after 2")
	})
	embeddedtest.RunVirtual(t, "upgrade", func(t *testing.T) {
		p := newSlowPlugin()
		r := newDataRig(t, p.talker, p)
		r.wantSeen("after 0")
		p.upgraded.Store(true)
		p.OnAssignment(strategy.Received{}) // the new version remembers nothing
		r.rejoinWith("after 1")
		r.rejoinWith("after 2")
	})
	embeddedtest.RunVirtual(t, "Close does not wait", func(t *testing.T) {
		p := newSlowPlugin()
		r := newDataRig(t, p.talker, p)
		time.Sleep(time.Second)
		began := time.Now()
		r.Closes()
		if took := time.Since(began); took > time.Second {
			t.Errorf("Close took %v, want no wait for the plugin", took)
		}
	})
	embeddedtest.RunVirtual(t, "under Sarama", func(t *testing.T) {
		s, err := consumer.BalanceStrategyFor(newSlowPlugin(), consumer.BalanceOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if data := apitest.SubscriptionUserData(t, s, "orders"); !bytes.Contains(data, []byte("after 0")) {
			t.Errorf("the first join has %q, want the plugin's data", data)
		}
	})
}
