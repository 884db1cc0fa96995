package partition

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// hanging is a dispatcher whose call never returns.
type hanging struct{ Dispatcher }

func (hanging) Oldest() Call { return Call{Offset: 7} }

// Time during which the whole process is suspended must not make a handler
// count as stuck, or a fetch as stalled.
func TestWatchdogDiscountsSuspension(t *testing.T) {
	const limit, interval = time.Second, time.Second / 4 // the first check is after one interval
	for _, suspension := range []time.Duration{0, 2 * limit} {
		embeddedtest.RunVirtual(t, suspension.String(), func(t *testing.T) {
			seeds := []string{embeddedtest.Silent(t)}
			fetcher, err := fetch.New(fetch.Config{
				Sarama: embeddedtest.ConfigFor(seeds), Brokers: conn.NewDirectory(seeds),
				Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer fetcher.Close()
			p := &Partition{At: strategy.TopicPartition{Topic: "orders"}, Dispatcher: hanging{}}
			f, err := fetcher.Open(p.At, AtOffset(0), NoOffset)
			if err != nil {
				t.Fatal(err)
			}
			p.Fetch.Store(f)

			var stuck, stalled time.Duration
			began, pending := time.Now(), suspension
			d := &Watchdog{
				StuckAfter: limit, StalledAfter: limit,
				Partitions: func() []*Partition { return []*Partition{p} },
				AfterCheck: func() { time.Sleep(pending); pending = 0 },
				Stuck:      func(strategy.TopicPartition, int64, time.Duration) { stuck = time.Since(began) },
				Restarted:  func(strategy.TopicPartition, time.Duration, int64) { stalled = time.Since(began) },
			}
			ctx, cancel := context.WithTimeout(t.Context(), suspension+2*limit)
			defer cancel()
			d.Run(ctx)
			// The limit counts from the first check, and a suspension right
			// after it moves that start to the suspension's length.
			if want := max(interval, suspension) + limit; stuck != want || stalled != want {
				t.Errorf("stuck after %v and stalled after %v, want %v", stuck, stalled, want)
			}
		})
	}
}

// probing is a dispatcher that calls a function when it is checked.
type probing struct {
	Dispatcher
	probe func()
}

func (p probing) Oldest() Call {
	p.probe()
	return Call{Offset: NoOffset}
}

func TestProblemsWaitForNoDispatcher(t *testing.T) {
	var d Watchdog
	free := false
	p := &Partition{Dispatcher: probing{probe: func() {
		free = d.mu.TryLock()
		if free {
			d.mu.Unlock()
		}
	}}}
	d.Partitions = func() []*Partition { return []*Partition{p} }
	d.check(time.Now(), 0)
	if !free {
		t.Error("the watchdog holds its lock while it asks a dispatcher, want the lock free for Problems")
	}
}
