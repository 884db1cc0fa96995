package commit

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// An endingLoop accepts functions, but is closed before it runs them.
type endingLoop struct{ Loop }

func (endingLoop) Post(func()) bool { return true }

func (endingLoop) Call(context.Context, func() error) error { return shutdown.ErrNotRunning }

// The bubble reports a deadlock if Lost waits for the loop.
func TestLostReturnsWhenTheLoopEnds(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		state := shutdown.New(t.Context(), time.Minute, time.Second)
		defer state.Release()
		state.Begin()
		New(endingLoop{}, nil, nil, state, false).Lost(nil, callbacks.ErrNotOwned)
	})
}
