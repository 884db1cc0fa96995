package saramagroup_test

import (
	"context"
	"errors"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

func TestSavedStateWithoutAStartIsRefused(t *testing.T) {
	withFaults(t, nil, func(r faultyRig) {
		r.produce(0, 1)
		r.options.Callbacks = &callbacks.PartitionState[int]{
			Save: func(context.Context, *callbacks.Revocation, strategy.TopicPartition, int) error { return nil },
		}
		h := &handler{}

		err := r.group("a").Consume(r.Context(), []string{r.name}, h)

		if !errors.Is(err, callbacks.ErrMisconfigured) {
			r.Errorf("Consume() = %v, want ErrMisconfigured", err)
		}
		r.equal("calls", h.String(), "")
	})
}
