package saramawrap_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// The handler takes one record, and then waits for the session's end. Sarama's
// buffer fills meanwhile.
func TestClaimOfAMemberWithSignalsEndsWithoutItsBuffer(t *testing.T) {
	inBothWays(t, 1, func(r *rig) {
		embeddedtest.Produce(r, r.cluster, r.name, 0, 200)
		var first atomic.Pointer[session]
		var records atomic.Int32 // in the first session
		s := with(strategy.WithSignals(cooperativeSticky, strategy.SignalLag))
		s.handle = func(s session, _ message) {
			first.CompareAndSwap(nil, &s)
			if (*first.Load()).GenerationID() == s.GenerationID() {
				records.Add(1)
				<-s.Context().Done()
			}
		}
		a := r.start("a", s)
		embeddedtest.Eventually(r, "the handler has a record", func() bool { return records.Load() > 0 })

		r.must(a.rejoin())
		a.WaitRecords(200)

		if got := records.Load(); got > 3 {
			r.Errorf("the first session has delivered %d records, want at most one and the relay's two", got)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.handled) != 200 {
			r.Errorf("%d different records are handled, want 200", len(r.handled))
		}
	})
}

// A backlog is a claim whose buffer is full until ctx ends.
type backlog struct {
	sarama.ConsumerGroupClaim
	messages chan message
}

func (b backlog) Messages() <-chan message { return b.messages }

func relayBacklog(ctx context.Context) sarama.ConsumerGroupClaim {
	return saramawrap.StartRelay(ctx, plainBacklog(ctx))
}

func plainBacklog(ctx context.Context) sarama.ConsumerGroupClaim {
	b := backlog{messages: make(chan message, 256)}
	go func() {
		defer close(b.messages)
		for offset := int64(0); ctx.Err() == nil; offset++ {
			select {
			case b.messages <- &sarama.ConsumerMessage{Offset: offset}:
			case <-ctx.Done():
			}
		}
	}()
	return b
}

// recordsAfterTheEnd runs a handler that is fast for some records, and slow for
// the last 300 before the session's end. It counts those that it gets afterwards.
func recordsAfterTheEnd(t *testing.T, fast int64, pace time.Duration) (late int64) {
	tune.Bubble(t, func(t *testing.T) {
		ctx, end := context.WithCancel(t.Context())
		defer end()

		next, last := int64(0), fast+300
		for m := range relayBacklog(ctx).Messages() {
			if m.Offset != next {
				t.Fatalf("got offset %d, want %d", m.Offset, next)
			}
			next++
			if next > fast {
				time.Sleep(pace)
			}
			if next == last {
				end()
			}
		}
		late = next - last
	})
	return late
}

func TestRelayLeavesASlowHandlerLittleWork(t *testing.T) {
	for seed := range uint64(tune.Cases(320)) {
		random := rand.New(rand.NewPCG(seed, 0))
		fast, pace := random.Int64N(2)*random.Int64N(2000), time.Duration(20+random.IntN(2000))*time.Millisecond

		if got := recordsAfterTheEnd(t, fast, pace); got > 2 {
			t.Errorf("seed %d: %d records came after the end, want at most 2", seed, got)
		}
	}
}

// Such a handler takes several records within the relay's longest tick.
func TestRelayDoesNotTakeABriskHandlerForABatchingOne(t *testing.T) {
	for _, fast := range []int64{69, 129, 700} {
		for pace := 20 * time.Millisecond; pace < 30*time.Millisecond; pace += 333 * time.Microsecond {
			if got := recordsAfterTheEnd(t, fast, pace); got > 2 {
				t.Errorf("fast for %d, then %v each: %d records came after the end, want at most 2", fast, pace, got)
			}
		}
	}
}

// The handler must work those records off even if it becomes slow.
func TestRelayHoldsLittleMoreThanTwoTicksOfWork(t *testing.T) {
	for pace := 200 * time.Microsecond; pace < 20*time.Millisecond; pace += pace / 4 {
		if got, want := recordsAfterTheEnd(t, 0, pace), 2+int64(20*time.Millisecond/pace); got > want {
			t.Errorf("at %v each, %d records came after the end, want at most %d", pace, got, want)
		}
	}
}

// The handler takes one record, and adds those that are buffered.
func TestRelayKeepsBatchesWhole(t *testing.T) {
	for _, size := range []int{10, 100, 250} {
		for _, flush := range []time.Duration{time.Millisecond, 25 * time.Millisecond, 30 * time.Second} {
			tune.Bubble(t, func(t *testing.T) {
				ctx, end := context.WithCancel(t.Context())
				claim := relayBacklog(ctx)

				const batches = 1000
				records := 0
				for range batches {
					<-claim.Messages()
					synctest.Wait()
					more := min(len(claim.Messages()), size-1)
					for range more {
						<-claim.Messages()
					}
					records += 1 + more
					time.Sleep(flush)
				}
				end()
				time.Sleep(time.Second) // the relay stops at its next tick

				if got := records / batches; got < size*9/10 {
					t.Errorf("with a flush of %v, a batch has %d records on average, want about %d", flush, got, size)
				}
			})
		}
	}
}

// Many handlers select without testing for a closed channel.
func TestRelayGivesASelectNoNilRecord(t *testing.T) {
	for range 100 {
		tune.Bubble(t, func(t *testing.T) {
			ctx, end := context.WithCancel(t.Context())
			claim := relayBacklog(ctx)
			defer time.Sleep(time.Second)
			defer end()

			for {
				select {
				case m := <-claim.Messages():
					if m == nil {
						t.Fatal("got a nil record, want the session's end")
					}
					end()
					time.Sleep(time.Second)
				case <-ctx.Done():
					return
				}
			}
		})
	}
}

// A drainer marks records from the log's oldest offset, and stops after the
// last one.
type drainer struct {
	printer
	left atomic.Int64
}

func (*drainer) Cleanup(session) error { return nil }

func (*drainer) Setup(s session) error {
	for topic, partitions := range s.Claims() {
		for _, partition := range partitions {
			s.MarkOffset(topic, partition, 0, "")
		}
	}
	return nil
}

func (d *drainer) ConsumeClaim(s session, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		s.MarkMessage(m, "")
		if d.left.Add(-1) == 0 {
			d.stop()
		}
	}
	return nil
}

// In each round, each variant reads a backlog as a new cooperative group, under
// OffsetNewest. The variants take turns, so that they meet the same noise. Their
// CPU time includes the work of the cluster in memory.
func BenchmarkBacklog(b *testing.B) {
	const partitions, records = 4, 250_000
	topic := embedded.Topic{Name: "orders", Partitions: partitions, Records: []int{records}}
	cluster := embeddedtest.Start(b, embedded.Options{}, topic)
	wrapped := func(a strategy.Assignor, c callbacks.Callbacks) opener {
		options := saramawrap.Options{Assignors: []strategy.Assignor{a}, Callbacks: c}
		options.Logger = slog.New(slog.DiscardHandler)
		return options.NewConsumerGroup
	}
	variants := map[string]opener{
		"Sarama":    sarama.NewConsumerGroup,
		"assignor":  wrapped(cooperativeSticky, nil),
		"callbacks": wrapped(cooperativeSticky, callbacks.Funcs{}),
		"signals":   wrapped(strategy.WithSignals(cooperativeSticky, strategy.SignalLag), nil),
	}

	times := map[string][]time.Duration{}
	for b.Loop() {
		for name, open := range variants {
			config := sarama.NewConfig()
			cooperatively(setup{}).adjust(config)
			config.Consumer.MaxWaitTime = 10 * time.Millisecond
			group, err := open(cluster.Addrs(), fmt.Sprint(name, len(times[name])), config)
			if err != nil {
				b.Fatal(err)
			}

			ctx, stop := context.WithCancel(b.Context())
			d := &drainer{printer: printer{stop}}
			d.left.Store(partitions * records)
			runtime.GC()
			before := process.CPUTime()
			if err := errors.Join(group.Consume(ctx, []string{topic.Name}, d), group.Close()); err != nil {
				b.Fatal(err)
			}
			times[name] = append(times[name], process.CPUTime()-before)
		}
	}

	for name, list := range times {
		slices.Sort(list)
		b.ReportMetric(float64(list[len(list)/2])/(partitions*records), name+"-ns/record")
	}
}
