package saramagroup_test

import (
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

var bufferComparisons = map[string]comparison{
	"a batch of ready records": {
		play: func(r *rig, h *handler) {
			r.produce(0, 90)
			h.consume = func(_ session, c claim) error {
				embeddedtest.Eventually(r, "100 records are ready", func() bool { return len(c.Messages()) == 100 })
				h.note("room for %d", cap(c.Messages()))
				return nil
			}
			r.consume(r.Context(), r.group("a"), h)
		},
		want: "setup [0]; claim from -2; room for 256; cleanup [0]; returned <nil>",
	},
}

// selecting returns a handler that selects without checking for a closed
// channel. If hoisted is true, it calls Messages only once.
func (t *tally) selecting(r *simulation, cost time.Duration, hoisted bool) *handler {
	return &handler{consume: func(s session, c claim) error {
		messages := c.Messages()
		for {
			if !hoisted {
				messages = c.Messages()
			}
			select {
			case m := <-messages:
				if m == nil {
					r.Error("message = nil, want a record")
					return nil
				}
				time.Sleep(cost)
				t.add(m)
				s.MarkMessage(m, "")
			case <-s.Context().Done():
				return nil
			}
		}
	}}
}

// rebalanceWhileBusy lets two members join while the first has a backlog. All
// records must be processed once.
func (r *simulation) rebalanceWhileBusy(seen *tally, records int, newHandler func() *handler) {
	first := newHandler()
	r.start("a", first)
	r.await(first, "claim", 3)
	ids := r.produce(0, records)
	ids = append(ids, r.produce(1, records)...)
	ids = append(ids, r.produce(2, records)...)
	r.start("b", newHandler())
	r.await(first, "setup", 2)
	if len(seen.sorted()) == len(ids) {
		r.Errorf("records processed before the rebalance = %d, want a backlog left", len(ids))
	}
	r.start("c", newHandler())
	r.expectOnce(seen, ids)
}

func TestABusySelectReceivesNoNil(t *testing.T) {
	for name, hoisted := range map[string]bool{"Messages each time": false, "Messages once": true} {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 3, func(r *simulation) {
				var seen tally
				r.rebalanceWhileBusy(&seen, 300, func() *handler {
					return seen.selecting(r, 30*time.Millisecond, hoisted)
				})
			})
		})
	}
}

func TestASlowRangeLoopLetsGo(t *testing.T) {
	inEveryMode(t, 3, func(r *simulation) {
		var seen tally
		r.rebalanceWhileBusy(&seen, 300, func() *handler {
			h := seen.marking(50 * time.Millisecond)
			loop := h.consume
			h.consume = func(s session, c claim) error {
				returned := make(chan error, 1)
				go func() { returned <- loop(s, c) }()
				<-s.Context().Done()
				r.within(500*time.Millisecond, "letting go", func() { <-returned })
				return nil
			}
			return h
		})
	})
}

func TestAPoolOnOneChannelSkipsNothing(t *testing.T) {
	inEveryMode(t, 3, func(r *simulation) {
		var seen tally
		r.rebalanceWhileBusy(&seen, 600, func() *handler {
			return &handler{consume: func(s session, c claim) error {
				var pool sync.WaitGroup
				for _, cost := range []time.Duration{35, 35, 70, 105} {
					pool.Go(func() { _ = seen.marking(cost*time.Millisecond).consume(s, c) })
				}
				pool.Wait()
				return nil
			}}
		})
	})
}

// Buffer does not count the records in the channels.
func TestChannelsShareALowMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	for name, test := range map[string]struct {
		partitions int32
		size, want int
	}{
		"few partitions":  {64, 256, 256},
		"many partitions": {128, 256, 176},
		"a smaller size":  {128, 1, 1},
		"a larger size":   {128, 1000, 1000},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			r := newRig(t, embeddedCluster(t), &saramagroup.Options{}, test.partitions)
			r.adjust = func(c *sarama.Config) { c.ChannelBufferSize = test.size }
			sizes := make(chan int, test.partitions)
			r.consume(t.Context(), r.group("a"), &handler{consume: func(_ session, c claim) error {
				sizes <- cap(c.Messages())
				return nil
			}})
			r.equal("the channel's capacity", <-sizes, test.want)
		})
	}
}
