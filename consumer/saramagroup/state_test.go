package saramagroup_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

func stateWithoutAStart() callbacks.Callbacks {
	return &callbacks.PartitionState[int]{
		Save: func(context.Context, *callbacks.Revocation, strategy.TopicPartition, int) error { return nil },
	}
}

func TestSavedStateWithoutAStartIsRefused(t *testing.T) {
	withFaults(t, nil, func(r faultyRig) {
		r.produce(0, 1)
		r.options.Callbacks = stateWithoutAStart()
		h := &handler{}

		err := r.group("a").Consume(r.Context(), []string{r.name}, h)

		if !errors.Is(err, callbacks.ErrMisconfigured) {
			r.Errorf("Consume() = %v, want ErrMisconfigured", err)
		}
		r.equal("calls", h.String(), "")
	})
}

// The program logs Consume's error, and calls it again at once.
func TestRefusedMemberLeavesForGood(t *testing.T) {
	for name, instance := range map[string]string{"dynamic": "", "static": "a"} {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 4, func(r *simulation) {
				var seen tally
				healthy := seen.marking(0)
				r.start("b", healthy)
				r.await(healthy, "claim", 4)
				r.options.Callbacks = stateWithoutAStart()
				r.adjust = func(c *sarama.Config) { c.Consumer.Group.InstanceId = instance }
				g := r.group("a")
				consume := func() {
					err := g.Consume(r.Context(), []string{r.name}, &handler{})
					for err == nil { // a first round may assign nothing
						err = g.Consume(r.Context(), []string{r.name}, &handler{})
					}
					if !errors.Is(err, callbacks.ErrMisconfigured) {
						r.Fatalf("Consume() = %v, want ErrMisconfigured", err)
					}
				}

				consume()
				r.within(8*time.Second, "reading the refused member's partitions", func() { // its session lasts 10 s
					r.expect(&seen, slices.Concat(r.produce(0, 1), r.produce(1, 1), r.produce(2, 1), r.produce(3, 1)))
				})
				time.Sleep(time.Second) // a claim whose record was read in the session before may still be opening
				sessions, began := healthy.String(), time.Now()
				for range 40 {
					consume()
				}

				r.equal("the healthy member's sessions", healthy.String(), sessions)
				r.equal("time for 40 calls", time.Since(began), 40*time.Second)
			})
		})
	}
}
