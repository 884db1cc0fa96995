package slowhooks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// A member that has had user data never joins without it.
func TestSeededHooks(t *testing.T) {
	for _, h := range hosts {
		seeds := tune.Cases(160)
		if h.realTime {
			seeds = tune.Cases(16)
		}

		for _, rebalancing := range []strategy.Protocol{strategy.ProtocolEager, strategy.ProtocolCooperative} {
			for seed := range uint64(seeds) {
				t.Run(fmt.Sprintf("%s/%v/%d", h.name, rebalancing, seed), func(t *testing.T) {
					t.Parallel()
					play := func(t *testing.T) { playDeploy(t, h, rebalancing, seed) }
					if h.realTime {
						play(t)
					} else {
						embeddedtest.Virtual(t, play)
					}
				})
			}
		}
	}
}

// playDeploy starts three members, and then replaces the first two.
func playDeploy(t *testing.T, h host, rebalancing strategy.Protocol, seed uint64) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: topic, Partitions: partitions})
	seen := &joins{t: t, pods: map[string]string{}, had: map[string]time.Time{}, synced: map[string]bool{}}
	cluster.Fake().Control(seen.observe)

	unit := time.Second
	if h.realTime {
		unit /= speedUp
	}

	random := rand.New(rand.NewPCG(seed, 0))
	var stops []func()
	for i := range 5 {
		if i >= 3 {
			stops[i-3]()
		}

		name := fmt.Sprint("pod", i)
		hooks := newErratic(t.Context(), rand.New(rand.NewPCG(seed, uint64(i+1))), unit)
		if h.fixesJoin {
			hooks.supplied = func() { seen.noteData(name) }
		}
		var assignor strategy.Assignor = hooks
		if rebalancing == strategy.ProtocolCooperative {
			assignor = strategy.Cooperative(hooks)
		}
		stops = append(stops, h.start(t, pod{cluster.Addrs(), name, assignor}))

		if !poll.Within(5*time.Minute, heartbeat, func() bool { return seen.hasSynced(name) }) {
			t.Fatalf("got no SyncGroup request of %s, want one", name)
		}
		time.Sleep(time.Duration(random.Int64N(int64(8 * unit))))
	}
}

// An erratic assignor has hooks that take a random time, fail or hang.
type erratic struct {
	roundrobin.Assignor
	ctx      context.Context // ends a hang
	random   *rand.Rand      // needs no lock, as hooks never overlap
	slowest  time.Duration
	untilBad int    // the number of calls before the one that hangs
	supplied func() // called when UserData succeeds
}

func newErratic(ctx context.Context, random *rand.Rand, unit time.Duration) *erratic {
	// The limits lie around the hosts' timeouts of 2 and 5 units.
	limits := []time.Duration{0, unit, 2 * unit, 4 * unit, 8 * unit}
	return &erratic{
		ctx: ctx, random: random, slowest: limits[random.IntN(len(limits))], untilBad: random.IntN(24),
		supplied: func() {},
	}
}

func (e *erratic) OnAssignment(strategy.Received) { e.delay() }

func (e *erratic) UserData([]string) ([]byte, error) {
	e.delay()
	if e.random.IntN(8) == 0 {
		return nil, errors.New("the source of the data is unavailable")
	}

	e.supplied()
	return []byte("data"), nil
}

func (e *erratic) delay() {
	wait := time.Duration(e.random.Int64N(int64(e.slowest) + 1))
	if e.untilBad == 0 {
		wait = time.Hour
	}
	e.untilBad--

	select {
	case <-time.After(wait):
	case <-e.ctx.Done():
	}
}

// joins checks the JoinGroup requests that reach the coordinator.
type joins struct {
	t *testing.T

	mu     sync.Mutex
	pods   map[string]string    // by member id
	had    map[string]time.Time // when each pod first had user data
	synced map[string]bool
}

func (j *joins) observe(request kmsg.Request) (kmsg.Response, error, bool) {
	switch q := request.(type) {
	case *kmsg.JoinGroupRequest:
		j.check(q)
	case *kmsg.SyncGroupRequest:
		j.mu.Lock()
		defer j.mu.Unlock()
		j.synced[j.pods[q.MemberID]] = true
	}
	return nil, nil, false
}

func (j *joins) check(q *kmsg.JoinGroupRequest) {
	subscription, _ := protocol.DecodeSubscription(q.Protocols[0].Metadata)
	sent, _, _ := protocol.DecodeUserData(subscription.UserData)
	name := sent.Labels["pod"]
	if sent.Assignor != nil {
		j.noteData(name)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.pods[q.MemberID] = name

	// Within one instant of virtual time, the order of events is unknown.
	since, had := j.had[name]
	if sent.Assignor == nil && had && time.Since(since) > 0 {
		j.t.Errorf("%s joined without user data, want the data that it had %v ago", name, time.Since(since))
	}
}

func (j *joins) noteData(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, had := j.had[name]; !had {
		j.had[name] = time.Now()
	}
}

func (j *joins) hasSynced(name string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.synced[name]
}
