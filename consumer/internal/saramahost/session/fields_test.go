package session_test

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/internal/testkit/callbacktest"
)

func TestCallbacksPassEveryField(t *testing.T) {
	// A consumer with a Sarama handler has neither Seek nor Workers.
	leftEmpty := []string{"Assignment.SeekFunc", "Assignment.Unordered"}
	app := callbacktest.Expect("OnAssign", "OnRevoke", "OnLost")
	hooks := session.Hooks{Assigned: func(context.Context, *callbacks.Assignment, session.Starts) error { return nil }}
	callbacktest.CallAll(t.Context(), t, new(session.Member).Callbacks(app, hooks))
	app.Check(t, "callbacks.Chain and session/callbacks.go", leftEmpty...)
}
