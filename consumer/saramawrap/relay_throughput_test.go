package saramawrap_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A sink is a handler that collects records, and writes them in batches. With a
// long linger, it also stands for a handler that saves its state at intervals.
type sink struct {
	batch  int
	linger time.Duration // how long it waits for a batch's next record
	cost   time.Duration // of each record
	write  time.Duration // of each batch
	uneven bool          // batch is only the mean of random sizes
}

// throughput returns the sink's records per second in a backlog. It leaves out
// the first batches, during which a relay gets to know the handler.
func (s sink) throughput(t *testing.T, open func(context.Context) sarama.ConsumerGroupClaim) (perSecond float64) {
	tune.Bubble(t, func(t *testing.T) {
		ctx, end := context.WithCancel(t.Context())
		defer time.Sleep(time.Second) // the relay stops at its next tick
		defer end()
		messages, random := open(ctx).Messages(), rand.New(rand.NewPCG(uint64(s.batch), 0))

		run := func(batches int) (records int) {
			for range batches {
				size := s.batch
				if s.uneven {
					size = 1 + int(random.ExpFloat64()*float64(s.batch))
				}
				records += s.collect(messages, size)
				time.Sleep(s.write)
			}
			return records
		}
		run(10 + 1000/s.batch)
		began := time.Now()
		records := run(10 + 4000/s.batch)
		perSecond = float64(records) / time.Since(began).Seconds()
	})
	return perSecond
}

func (s sink) collect(messages <-chan message, size int) (records int) {
	<-messages
	for time.Sleep(s.cost); records+1 < size; time.Sleep(s.cost) {
		select {
		case <-messages:
			records++
		case <-time.After(s.linger):
			return records + 1
		}
	}
	return size
}

func sinks(yield func(sink) bool) {
	const µs, ms = time.Microsecond, time.Millisecond
	for _, batch := range []int{1, 10, 100, 130, 250, 300, 1000, 3000} {
		for _, linger := range []time.Duration{1, 5 * ms, time.Second} {
			for _, cost := range []time.Duration{0, 10 * µs, 100 * µs, 700 * µs, 3 * ms, 30 * ms} {
				for _, write := range []time.Duration{ms, 20 * ms, 90 * ms, 250 * ms, 3 * time.Second} {
					s := sink{batch: batch, linger: linger, cost: cost, write: write}
					if !yield(s) {
						return
					}

					// A batch that ends early would change the sizes of later ones.
					s.uneven = true
					if linger == time.Second && !yield(s) {
						return
					}
				}
			}
		}
	}
}

func TestRelayKeepsSaramasThroughput(t *testing.T) {
	tune.NoRace(t, "the grid passes millions of records")
	random, worst := rand.New(rand.NewPCG(1, 0)), 1.0
	for s := range sinks {
		if random.IntN(64) >= tune.Cases(64) {
			continue
		}

		share := s.throughput(t, relayBacklog) / s.throughput(t, plainBacklog)

		if share < 0.95 {
			t.Errorf("%+v: got %.0f%% of Sarama's throughput, want at least 95%%", s, 100*share)
		}
		worst = min(worst, share)
	}
	t.Logf("the worst share is %.1f%%", 100*worst)
}
