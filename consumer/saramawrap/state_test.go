package saramawrap_test

import (
	"context"
	"errors"
	"testing"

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
	s := setup{once: true}
	s.Callbacks = stateWithoutAStart()

	a := newRig(t, 1, 1).start("a", s)

	if err := a.Result(); !errors.Is(err, callbacks.ErrMisconfigured) {
		t.Errorf("Consume() = %v, want ErrMisconfigured", err)
	}
	a.expectSteps("assign revoke")
}

func TestSavedStateNeedsNoStartWithoutAutoCommit(t *testing.T) {
	s := setup{adjust: func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false }}
	s.Callbacks = stateWithoutAStart()

	a := newRig(t, 1, 1).start("a", s)

	a.WaitRecords(1)
	a.expectSteps("assign setup")
}
