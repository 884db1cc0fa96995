package franzbalancer_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// startVirtual starts a member on virtual time, with the balancer as a hook.
func (f *fleet) startVirtual(a strategy.Assignor, o franzbalancer.Options, options ...kgo.Opt) *kgo.Client {
	o.Logger = quiet
	b, err := franzbalancer.New(a, o)
	f.must(err)
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(f.addrs...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topics...), kgo.Balancers(b),
		kgo.WithHooks(b), kgo.Dialer(embeddedtest.Dialer{}.DialContext), kgo.HeartbeatInterval(time.Second),
		kgo.DisableAutoCommit(), // it would wait for a lock during a join, which stops the clock
	}, options...)...)
	f.must(err)
	f.t.Cleanup(client.Close)
	return client
}

func generationOf(client *kgo.Client) int32 {
	_, generation := client.GroupMetadata()
	return generation
}

var firstMember = strategy.Choose("first", func(c strategy.Choice) *strategy.Member { return c.Members[0] })

// openRules returns a function that opens a rules file, and the file's path.
func (f *fleet) openRules() (open func() strategy.Assignor, path string) {
	path = filepath.Join(f.t.TempDir(), "p.yaml")
	f.must(os.WriteFile(path, []byte("name: p"), 0o600))
	return func() strategy.Assignor {
		file, err := rules.Open(path, quiet)
		f.must(err)
		return file
	}, path
}

func TestRestartOfAStaticMember(t *testing.T) {
	byLag := strategy.WithSignals(firstMember, strategy.SignalLag)
	tests := map[string]struct {
		assignor strategy.Assignor // nil for a rules file
		holdDown time.Duration
		restarts string
		want     int32 // rebalances
	}{
		"a leader with a rules file":     {restarts: "leader", want: 1},
		"a leader with signals":          {assignor: byLag, restarts: "leader", want: 1},
		"a leader with nothing to watch": {assignor: firstMember, restarts: "leader"},
		"a leader without dry runs":      {assignor: byLag, holdDown: -1, restarts: "leader"},
		"a follower":                     {restarts: "follower"},
	}
	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			f := newFleet(t)
			open, _ := f.openRules()
			start := func(instance string) *kgo.Client {
				a := test.assignor
				if a == nil {
					a = open()
				}
				options := franzbalancer.Options{Signals: strategy.Signals{HoldDown: test.holdDown}}
				client := f.startVirtual(a, options, kgo.InstanceID(instance))
				time.Sleep(time.Minute)
				return client
			}
			members := map[string]*kgo.Client{"leader": start("leader"), "follower": start("follower")}
			before := generationOf(members["leader"])

			members[test.restarts].Close()
			restarted := start(test.restarts)

			if got := generationOf(restarted) - before; got != test.want {
				t.Errorf("the restart caused %d rebalances, want %d", got, test.want)
			}
		})
	}
}

func TestRestartedStaticLeaderAppliesAnEdit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		f := newFleet(t)
		open, path := f.openRules()
		var assigned atomic.Int32
		options := franzbalancer.Options{OnReport: func(r franzbalancer.Report) {
			assigned.Store(int32(strategy.Count(r.Assignment.Members[r.Group.Leader])))
		}}
		first := f.startVirtual(open(), options, kgo.InstanceID("a"))
		time.Sleep(time.Minute)
		first.Close()
		f.startVirtual(open(), options, kgo.InstanceID("a"))
		time.Sleep(time.Minute)

		f.must(os.WriteFile(path, []byte("name: p\neligible: partition.number == 0\nallow_unread: true"), 0o600))
		time.Sleep(time.Minute)

		if got := assigned.Load(); got != 2 {
			t.Errorf("the leader has assigned %d partitions, want 2", got)
		}
	})
}

// This coordinator tells the leader of every join to skip the assignment.
func TestLeaderThatMustAlwaysSkipRejoinsOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		f := newFleet(t)
		open, _ := f.openRules()
		var joins atomic.Int32
		fake := f.cluster.Fake()
		embeddedtest.Control(t, fake, kmsg.JoinGroup, func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			offer := r.(*kmsg.JoinGroupRequest).Protocols[0]
			response := r.ResponseKind().(*kmsg.JoinGroupResponse)
			response.MemberID = "a-1"
			response.LeaderID = "a-1"
			response.Generation = joins.Add(1)
			response.Protocol = &offer.Name
			response.Members = []kmsg.JoinGroupResponseMember{{MemberID: "a-1", ProtocolMetadata: offer.Metadata}}
			response.SkipAssignment = true
			time.Sleep(time.Second) // or a loop would stop the clock
			return response, nil, true
		})
		for _, key := range []kmsg.Key{kmsg.SyncGroup, kmsg.Heartbeat} {
			embeddedtest.Control(t, fake, key, func(r kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				return r.ResponseKind(), nil, true
			})
		}

		f.startVirtual(open(), franzbalancer.Options{}, kgo.InstanceID("a"))
		time.Sleep(time.Minute)

		if got := joins.Load(); got != 2 {
			t.Errorf("the member joined %d times, want 2", got)
		}
	})
}

// The source outlasts the session, and the leader sends no heartbeats while it
// waits. The values must still be used once they come.
func TestSignalsTimeoutAboveTheSessionTimeout(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		f := newFleet(t)
		slow := func(ctx context.Context, members []strategy.Member) (map[string]float64, error) {
			select {
			case <-time.After(20 * time.Second):
			case <-ctx.Done():
			}
			return map[string]float64{members[0].ID: 1}, ctx.Err()
		}
		onceMeasured := strategy.Choose("measured", func(c strategy.Choice) *strategy.Member {
			if c.Members[0].Signals["mood"] == 0 {
				return nil
			}
			return c.Members[0]
		})
		reports := make(chan bool, 100)
		options := franzbalancer.Options{
			Signals: strategy.Signals{
				Timeout: time.Hour, HoldDown: -1, Measure: []strategy.Signal{{Name: "mood", Members: slow}},
			},
			OnReport: func(r franzbalancer.Report) { reports <- r.Group.Members[0].Signals["mood"] == 1 },
		}

		client := f.startVirtual(strategy.WithSignals(onceMeasured, "mood"), options, kgo.SessionTimeout(9*time.Second))
		time.Sleep(2 * time.Minute)

		var measured []bool
		for len(reports) > 0 {
			measured = append(measured, <-reports)
		}
		if got := generationOf(client); got != 2 || !slices.Equal(measured, []bool{false, true}) {
			t.Errorf("generation = %d, assignments with the signal = %v, want 2 and [false true]", got, measured)
		}
	})
}
