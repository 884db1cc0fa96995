package groupclient_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Transient errors are retried, and each offset gets its own result.
func TestCommitOutside(t *testing.T) {
	for _, test := range []struct {
		name  string
		fault func(*testing.T, *kfake.Cluster)
		want  []wire.Code
	}{
		{"nothing", func(*testing.T, *kfake.Cluster) {}, []wire.Code{wire.None, wire.None}},
		{"no coordinator", fault(kmsg.FindCoordinator, kerr.CoordinatorNotAvailable), []wire.Code{wire.None, wire.None}},
		{"moved", fault(kmsg.OffsetCommit, kerr.NotCoordinator), []wire.Code{wire.None, wire.None}},
		{"loading", fault(kmsg.OffsetCommit, kerr.CoordinatorLoadInProgress), []wire.Code{wire.None, wire.None}},
		{"members", fault(kmsg.OffsetCommit, kerr.UnknownMemberID), []wire.Code{wire.UnknownMemberID, wire.UnknownMemberID}},
		{"not allowed", fault(kmsg.FindCoordinator, kerr.GroupAuthorizationFailed), []wire.Code{wire.GroupAuthorizationFailed, wire.GroupAuthorizationFailed}},
		{"hung up", func(t *testing.T, c *kfake.Cluster) {
			embeddedtest.Control(t, c, kmsg.OffsetCommit, func(kmsg.Request) (kmsg.Response, error, bool) {
				return nil, context.Canceled, true
			})
		}, []wire.Code{wire.None, wire.None}},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := start(t, 2)
			l, _ := open(t, connect(t, c.Addrs(), c.Config("test")))
			test.fault(t, c.Fake())
			codes, err := l.CommitOutside(t.Context(), []wire.Offset{at("orders", 0, 7), at("orders", 1, 9)})
			if err != nil || !slices.Equal(codes, test.want) {
				t.Fatalf("%v, %v, wanted %v", codes, err, test.want)
			}
			if codes[0] != wire.None {
				return
			}
			found, err := l.Committed(t.Context(), parts("orders", 3))
			if err != nil || len(found) != 2 || found[parts("orders", 1)[0]].Offset != 7 {
				t.Errorf("committed are %v, %v", found, err)
			}
		})
	}
}

func fault(key kmsg.Key, err *kerr.Error) func(*testing.T, *kfake.Cluster) {
	return func(t *testing.T, c *kfake.Cluster) {
		embeddedtest.Inject(t, c, kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: 3})
	}
}

// CommitOutside returns when its context ends or the client is closed.
func TestCommitOutsideEnds(t *testing.T) { embeddedtest.Virtual(t, testCommitOutsideEnds) }

func testCommitOutsideEnds(t *testing.T) {
	for _, end := range []string{"context", "lanes"} {
		c := start(t, 1)
		l, _ := open(t, connect(t, c.Addrs(), c.Config("test")))
		embeddedtest.Inject(t, c.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.CoordinatorLoadInProgress, Count: 1000,
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(50*time.Millisecond, func() {
			if end == "context" {
				cancel()
			} else {
				l.Close()
			}
		})
		if codes, err := l.CommitOutside(ctx, []wire.Offset{at("orders", 0, 7)}); err == nil {
			t.Errorf("%s: %v", end, codes)
		}
	}
}
