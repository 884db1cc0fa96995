package transact

import (
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/testkit/callbacktest"
	"github.com/assignkit/assignkit/strategy"
)

func TestGuardPassesEveryField(t *testing.T) {
	ctx := shutdown.New(t.Context(), time.Minute, time.Second).Callbacks
	app := callbacktest.Expect()
	s := &Session{user: app, gathered: newGathered(&Config{}), log: slog.New(slog.DiscardHandler)}
	callbacktest.CallAll(ctx, t, newGuard(s))
	app.Check(t, "consumer/transact/guard.go")

	// If one partition's commit fails, the guard splits the revocation.
	app = callbacktest.Expect("OnRevoke", "OnLost")
	s.user = app
	r := callbacktest.Filled[callbacks.Revocation]()
	r.Removed = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1}}}
	s.gathered.enter(r.Removed)
	s.gathered.drop([]strategy.TopicPartition{{Topic: "t"}})
	s.gathered.fail(io.EOF)
	if err := newGuard(s).Revoked(ctx, r); err != nil {
		t.Fatalf("Revoked = %v, want no error", err)
	}
	app.Check(t, "Revoked of consumer/transact/guard.go")
}
