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
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// In TestLostInTransaction, a member's session times out locally during a
// transaction, and the member rejoins in the same generation. The coordinator
// would still accept the old transaction, although the member is processing its
// records again.
func TestLostInTransaction(t *testing.T) { embeddedtest.Virtual(t, testLostInTransaction) }

func testLostInTransaction(t *testing.T) {
	const records = 100
	c := startCluster(t, 1, records)
	var away atomic.Bool
	var last atomic.Pointer[kmsg.HeartbeatRequest]
	embeddedtest.Control(t, c.Fake(), kmsg.Heartbeat, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		last.Store(r.(*kmsg.HeartbeatRequest))
		resp := r.ResponseKind().(*kmsg.HeartbeatResponse)
		resp.ErrorCode = kerr.NotCoordinator.Code
		return resp, nil, away.Load()
	})
	embeddedtest.Control(t, c.Fake(), kmsg.JoinGroup, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		join := r.(*kmsg.JoinGroupRequest)
		join.SessionTimeoutMillis = 60_000 // the coordinator's session timeout exceeds the member's
		if !away.Swap(false) {
			return nil, nil, false
		}
		resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.MemberID = join.MemberID
		resp.LeaderID = "another"
		resp.Generation = last.Load().Generation
		resp.ProtocolType = &join.ProtocolType
		resp.Protocol = &join.Protocols[0].Name
		return resp, nil, true
	})

	cfg := config(c, "a")
	cfg.Consumer.SessionTimeout = 2 * time.Second
	var begun atomic.Int64 // how often the first record was handled
	var midway atomic.Bool
	released := make(chan struct{})
	release := sync.OnceFunc(func() { close(released) })
	defer release() // lets the session stop if the test fails
	a := startWith(t, cfg, func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
		if b.Messages[0].Offset == 0 {
			defer begun.Add(1)
		}
		return copying(ctx, b, o)
	}, func(s *transact.Session) {
		s.Midway(func() {
			midway.Store(true)
			<-released
		})
	})
	embeddedtest.Eventually(t, "a transaction, and a heartbeat", func() bool { return midway.Load() && last.Load() != nil })
	away.Store(true)
	embeddedtest.Eventually(t, "results once more", func() bool { return begun.Load() > 1 })
	release()
	waitCommitted(t, c, 1, records)
	a.closes()
	if got := a.noted(); !slices.Contains(got, "lost(expired) 1") {
		t.Errorf("callbacks %q", got)
	}
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: records})
}
