package dropin

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/testkit/callbacktest"
)

func TestCallbacksPassEveryField(t *testing.T) {
	// A consumer with a Sarama handler has neither Seek nor Workers.
	leftEmpty := []string{"Assignment.SeekFunc", "Assignment.Unordered"}
	app := callbacktest.Expect("OnAssign", "OnRevoke", "OnLost")
	withMember(t, func(r *parttest.Rig, m *testMember) {
		sessions := New(Options{Config: r.Sarama, Group: &Group{}})
		sessions.Bind(m.Member)
		callbacktest.CallAll(r.T.Context(), r.T, sessions.Callbacks(app))
	})
	app.Check(t, "callbacks.Chain and dropin/callbacks.go", leftEmpty...)
}
