package rebalances

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestStableGroupDoesNotRebalance(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 64})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(32)
		b.WaitOwned(32)
		before := len(a.Noted()) + len(b.Noted())

		for range 20 { // several heartbeats pass
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			time.Sleep(10 * time.Millisecond)
		}

		if got := len(a.Noted()) + len(b.Noted()); got != before {
			t.Errorf("callbacks = %q and %q, want only the first %d", a.Noted(), b.Noted(), before)
		}
	})
}

func TestMemberWithoutPartitionsStaysInTheGroup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)

		idle := start(t, "b", cfg, nil)
		idle.Sees("a rebalance", apitest.IsEvent[consumer.RebalanceEnded])
		time.Sleep(10 * cfg.HeartbeatInterval)
		if err := idle.Ready(); err != nil {
			t.Errorf("Ready = %v, want nil", err)
		}

		a.Closes()
		idle.WaitOwned(1)
	})
}

func TestRestartedStaticMemberKeepsItsPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		other := start(t, "other", cfg, nil)
		other.WaitRecords(20)
		cfg.InstanceID = "one"
		first := start(t, "first", cfg, nil)
		first.WaitOwned(2)
		want := names(first.Owned())

		first.Closes()
		produceToEach(t, cluster, 4, 1)
		second := start(t, "second", cfg, nil)

		apitest.OnceEach(t, 24, other, first, second)
		if got := names(second.Owned()); got != want {
			t.Errorf("Owned after the restart = %s, want %s", got, want)
		}
		expectCallbacks(other, 2) // both precede the restart
	})
}

func TestSyncGroupNamesTheChosenAssignor(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		requests := make(chan *kmsg.SyncGroupRequest, 10)
		cluster.Fake().ControlKey(int16(kmsg.SyncGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			requests <- r.(*kmsg.SyncGroupRequest)
			return nil, nil, false
		})

		start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		var request *kmsg.SyncGroupRequest
		select {
		case request = <-requests:
		case <-time.After(embeddedtest.Patience):
			t.Fatal("no SyncGroup request arrived, want one")
		}

		if request.Version != 5 {
			t.Errorf("Version = %d, want 5", request.Version)
		}
		if request.Protocol == nil || request.ProtocolType == nil {
			t.Fatalf("Protocol, ProtocolType = %v, %v, want both set", request.Protocol, request.ProtocolType)
		}
		if got := *request.Protocol; got != "cooperative-sticky" {
			t.Errorf("Protocol = %q, want cooperative-sticky", got)
		}
		if got := *request.ProtocolType; got != "consumer" {
			t.Errorf("ProtocolType = %q, want consumer", got)
		}
	})
}

// A member that mixed the two protocols would read partitions twice or not at
// all.
func TestMemberWithEagerAndCooperativeAssignorsRevokesAll(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		both := config(cluster.Addrs(), "g", "orders")
		both.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{}), rangeassign.Assignor{}}
		a := start(t, "a", both, nil)
		a.WaitOwned(4)

		eager := config(cluster.Addrs(), "g", "orders")
		eager.Assignors = []strategy.Assignor{rangeassign.Assignor{}}
		b := start(t, "b", eager, nil)
		b.WaitOwned(2)
		a.WaitOwned(2)

		apitest.OnceEach(t, 20, a, b)
		const want = "revoke orders-0 orders-1 orders-2 orders-3"
		if got := a.Noted(); len(got) != 3 || got[1] != want {
			t.Errorf("callbacks = %q, want %q between two assignments", got, want)
		}
	})
}

// unprefixed is a cooperative assignor whose name does not say so.
type unprefixed struct{ strategy.Assignor }

func (unprefixed) Name() string                { return "gold" }
func (unprefixed) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func TestEagerMembersOfACooperativeAssignorKeepPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 12})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{unprefixed{strategy.Cooperative(sticky.Assignor{})}, rangeassign.Assignor{}}

		var members []*member
		had := map[*member][]strategy.TopicPartition{}
		for _, name := range []string{"d", "c", "b", "a"} {
			members = append(members, start(t, name, cfg, nil))
			for _, m := range slices.Backward(members) {
				m.WaitOwned(12 / len(members))
			}

			for _, m := range members {
				has := partitionlist.Flatten(m.Owned())
				gained := func(p strategy.TopicPartition) bool { return !slices.Contains(had[m], p) }
				if had[m] != nil && slices.ContainsFunc(has, gained) {
					t.Errorf("after %s joined, a member owns %v, want a part of %v", name, has, had[m])
				}
				had[m] = has
			}
		}
	})
}

// Each RebalanceBegan event has a matching RebalanceEnded event and a trace
// line. Together they account for every added and removed partition.
func TestRebalanceEventsPairUp(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		cfg := config(cluster.Addrs(), "g", "orders")
		var trace bytes.Buffer
		traced := cfg
		traced.Trace = &trace
		traced.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			time.Sleep(time.Second) // so that the next rebalance begins while OnAssign still runs
			return nil
		}}
		a := start(t, "a", traced, nil)
		a.WaitOwned(6)

		b := start(t, "b", cfg, nil)
		c := start(t, "c", cfg, nil)
		for _, m := range []*member{a, b, c} {
			m.WaitOwned(2)
		}
		b.Closes()
		c.Closes()
		a.WaitOwned(6)

		a.Wait("rebalances that add up to six partitions", func() bool {
			owned := 0
			for _, e := range a.RebalancesEnded() {
				owned += strategy.Count(e.Added) - strategy.Count(e.Removed)
			}
			return owned == 6 && len(a.RebalancesEnded()) > 2
		})
		a.Cancel()
		if err := a.Result(); err != nil {
			t.Fatal(err)
		}

		// Members b and c may have left in the middle of a rebalance.
		if unfinished := expectAlternatingEvents(a); unfinished {
			t.Errorf("events = %v, want the last rebalance to end", a.EventNames())
		}
		expectAlternatingEvents(b)
		expectAlternatingEvents(c)

		lines, events := apitest.ReadTrace(t, &trace), a.RebalancesEnded()
		if len(lines) != len(events) {
			t.Fatalf("the trace has %d lines, want one for each of %d rebalances", len(lines), len(events))
		}
		for i, line := range lines {
			event := events[i]
			if line.Generation != event.Generation {
				t.Errorf("line %d: Generation = %d, want %d", i, line.Generation, event.Generation)
			}
			if !slices.EqualFunc(line.Added, event.Added, strategy.TopicPartitions.Equal) {
				t.Errorf("line %d: Added = %v, want %v", i, line.Added, event.Added)
			}
			if want := embeddedtest.Protocol(t); line.Protocol != want {
				t.Errorf("line %d: Protocol = %q, want %q", i, line.Protocol, want)
			}
			if want := apitest.BrokerAssigns(t); event.ByBroker != want {
				t.Errorf("event %d: ByBroker = %t, want %t", i, event.ByBroker, want)
			}
		}
	})
}

// expectAlternatingEvents checks that the RebalanceBegan and RebalanceEnded
// events of a stopped member alternate. It reports whether the last rebalance
// is unfinished.
func expectAlternatingEvents(m *member) (unfinished bool) {
	m.T.Helper()
	for _, e := range m.Events {
		began, ended := apitest.IsEvent[consumer.RebalanceBegan](e), apitest.IsEvent[consumer.RebalanceEnded](e)
		if began && unfinished || ended && !unfinished {
			m.T.Fatalf("%s: events = %v, want RebalanceBegan and RebalanceEnded in turn", m.Name, m.EventNames())
		}
		if began || ended {
			unfinished = began
		}
	}
	return unfinished
}

func TestCoordinatorLostSaysWhy(t *testing.T) {
	tests := map[string]struct {
		fault func(*testing.T, *kfake.Cluster)
		want  string
	}{
		"silent": {
			fault: func(t *testing.T, c *kfake.Cluster) {
				_, release := apitest.Hold(c, apitest.KeyFor(t, kmsg.Heartbeat))
				t.Cleanup(func() { close(release) })
			},
			want: "does not respond",
		},
		"moved": {
			fault: func(t *testing.T, c *kfake.Cluster) {
				embeddedtest.Inject(t, c, kfake.Fault{Keys: apitest.Heartbeats, Err: kerr.NotCoordinator})
			},
			want: "no longer coordinates",
		},
		"disconnected": {
			fault: func(t *testing.T, c *kfake.Cluster) {
				hangUp := func(kmsg.Request) (kmsg.Response, error, bool) { return nil, errors.New("hang up"), true }
				embeddedtest.Control(t, c, apitest.KeyFor(t, kmsg.Heartbeat), hangUp)
			},
			want: "EOF",
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.SessionTimeout = 6 * time.Second // the broker's minimum
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)

			test.fault(t, cluster.Fake())

			a.Sees("CoordinatorLost with "+test.want, func(e consumer.Event) bool {
				lost, ok := e.(consumer.CoordinatorLost)
				return ok && lost.Err != nil && strings.Contains(lost.Err.Error(), test.want)
			})
		})
	}
}
