package brokerfaults_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

func startByLoad(w *world, assignor strategy.Assignor, signals consumer.Signals) *service {
	config := consumer.Config{Assignors: []strategy.Assignor{strategy.Cooperative(assignor)}, Signals: signals}
	s := (&service{config: config, handle: oneAtATime(nil)}).start(w)
	time.Sleep(10 * time.Second)
	return s
}

// timeToRelief overloads one of two members, and delays its offset fetches. It
// returns how long that member keeps both of its busy partitions.
func timeToRelief(t *testing.T, leads bool, delay time.Duration) (took time.Duration) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 4)
		leader := startByLoad(w, load.Assignor{}, consumer.Signals{})
		busy := startByLoad(w, load.Assignor{}, consumer.Signals{})
		if leads {
			busy = leader
		}
		busy.network.Delay(kmsg.OffsetFetch, delay)
		rates := slices.Repeat([]int{1}, 4)
		hot := busy.Owned()[0].Partitions
		rates[hot[0]], rates[hot[1]] = 7, 7
		ownsBoth := func() bool {
			owned := busy.Owned()
			return len(owned) > 0 && slices.Contains(owned[0].Partitions, hot[0]) &&
				slices.Contains(owned[0].Partitions, hot[1])
		}
		for ; ownsBoth() && took < 2*time.Minute; took += 100 * time.Millisecond {
			for p, n := range rates {
				w.Produce(at(p), n)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if log := busy.logged(); strings.Contains(log, groupclient.ErrUnanswered.Error()) {
			t.Errorf("the member blames the coordinator, want no such warning:\n%s", log)
		}
	})
	return took
}

// medianTimeToRelief does not depend on the jitter of a single run, of which about
// one in 100 is several seconds late.
func medianTimeToRelief(t *testing.T, leads bool, delay time.Duration) time.Duration {
	times := make([]time.Duration, 5)
	for i := range times {
		times[i] = timeToRelief(t, leads, delay)
	}
	slices.Sort(times)
	return times[len(times)/2]
}

func TestSlowReadOfLoadReportsCounts(t *testing.T) {
	tune.Slow(t)
	for _, delay := range []time.Duration{1500 * time.Millisecond, 4 * time.Second} {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			follower := medianTimeToRelief(t, false, delay)
			leader := medianTimeToRelief(t, true, delay)
			if want := follower + delay; leader > want {
				t.Errorf("time to relief = %v (a follower: %v), want at most %v", leader, follower, want)
			}
		})
	}
}

// loadAndMood is the assignor load, with a signal of the application's too.
type loadAndMood struct{ load.Assignor }

func (a loadAndMood) Signals() []string { return append(a.Assignor.Signals(), "mood") }

func TestUnansweredReadOfLoadReports(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		var calls atomic.Int32
		mood := func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			calls.Add(1)
			return map[string][]float64{orders: {1, 1}}, nil
		}
		signals := consumer.Signals{Measure: []consumer.Signal{{Name: "mood", Partitions: mood}}}
		s := startByLoad(w, loadAndMood{}, signals)
		s.network.Delay(kmsg.OffsetFetch, time.Hour)
		calls.Store(0)
		time.Sleep(12 * time.Second)
		blames := func(line string) bool {
			return strings.Contains(line, strategy.SignalLoadSlowdown) &&
				strings.Contains(line, groupclient.ErrUnanswered.Error())
		}
		if log := s.logged(); !slices.ContainsFunc(strings.Split(log, "\n"), blames) {
			t.Errorf("want a warning that the coordinator does not respond, got:\n%s", log)
		}
		if n := calls.Load(); n < 11 {
			t.Errorf("measurements of another signal in 12 s = %d, want one each second", n)
		}
	})
}
