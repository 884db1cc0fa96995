package transact_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/embedded/embeddedtest"
)

// TestLostInTransaction has a member give up its session while a transaction is open, and a coordinator that lets it back into the same
// generation, whatever it says. So that would take the transaction's offsets, after the member has begun before them once more.
func TestLostInTransaction(t *testing.T) {
	const records = 100
	c := startCluster(t, 1, records)
	var away atomic.Bool
	var last atomic.Pointer[kmsg.HeartbeatRequest]
	c.Fake().ControlKey(int16(kmsg.Heartbeat), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		last.Store(r.(*kmsg.HeartbeatRequest))
		resp := r.ResponseKind().(*kmsg.HeartbeatResponse)
		resp.ErrorCode = kerr.NotCoordinator.Code
		return resp, nil, away.Load()
	})
	c.Fake().ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		join := r.(*kmsg.JoinGroupRequest)
		join.SessionTimeoutMillis = 60_000 // the coordinator waits longer than the member thinks
		if !away.Swap(false) {
			return nil, nil, false
		}
		resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.MemberID, resp.LeaderID, resp.Generation = join.MemberID, "another", last.Load().Generation
		resp.ProtocolType, resp.Protocol = &join.ProtocolType, &join.Protocols[0].Name
		return resp, nil, true
	})

	cfg := config(c, "a")
	cfg.Consumer.SessionTimeout = 2 * time.Second
	var handled atomic.Int64
	midway, released := make(chan struct{}), make(chan struct{})
	reached, release := sync.OnceFunc(func() { close(midway) }), sync.OnceFunc(func() { close(released) })
	defer release() // whatever fails, the session is to end
	a := startWith(t, cfg, func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
		defer handled.Add(int64(len(b.Messages)))
		return copying(ctx, b, o)
	}, func(s *transact.Session) {
		s.Midway(func() {
			reached()
			<-released
		})
	})
	<-midway
	embeddedtest.Eventually(t, "all results, and a heartbeat", func() bool { return handled.Load() == records && last.Load() != nil })
	away.Store(true)
	embeddedtest.Eventually(t, "all results once more", func() bool { return handled.Load() == 2*records })
	release()
	waitCommitted(t, c, 1, records)
	a.closes()
	if got := a.noted(); !slices.Equal(got, []string{"assign 1", "lost(expired) 1", "assign 1", "revoke 1"}) {
		t.Errorf("callbacks %q", got)
	}
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: records})
}
