package saramawrap_test

import (
	"context"
	"maps"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each partition has two records at the join, and gets a third during OnAssign.
func TestAttachedSessionUnderNewestSkipsNothing(t *testing.T) {
	t.Run("automatic", func(t *testing.T) { skipsNothing(t, true) })
	t.Run("manual", func(t *testing.T) { skipsNothing(t, false) })
}

func skipsNothing(t *testing.T, autoCommit bool) {
	r := newRig(t, 4, 2)
	const (
		uncommitted = iota
		committed
		byCallback
		bySetup
	)
	r.commit(committed, 1, "")

	s := attached(setup{})
	s.adjust = withDefaults(autoCommit).adjust
	s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		for p := range int32(r.partitions) {
			embeddedtest.Produce(t, r.cluster, r.name, p, 1)
		}
		return a.SetStart(r.at(byCallback), callbacks.Start{From: callbacks.FromOffset, Offset: 1})
	}}
	s.setup = func(session sarama.ConsumerGroupSession) error {
		session.MarkOffset(r.name, bySetup, 1, "")
		return nil
	}

	r.settle(r.start("a", s))

	want := map[string]int{"0@2": 1, "1@1": 1, "1@2": 1, "2@1": 1, "2@2": 1, "3@1": 1, "3@2": 1}
	embeddedtest.Eventually(t, "each partition is read from its start", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return maps.Equal(r.handled, want)
	})
	// The next session then starts there, even if the handler has marked nothing.
	if got := r.committed(uncommitted).Offset; (got == 2) != autoCommit {
		t.Errorf("the stored start = %d, want 2 only with AutoCommit", got)
	}
}
