package consumer_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The coordinator accepts partition 1's offsets only from outside the group. The
// member therefore stores its start after leaving, but never its progress.
func TestCloseReportsAFailedCommitBesideAStoredStart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		byMember := func(r kmsg.Request) bool { return r.(*kmsg.OffsetCommitRequest).MemberID != "" }
		cluster.Fake().Fault(kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Topic: "orders", Partitions: []int32{1}, When: byMember,
			Err: kerr.UnknownServerError, Count: -1,
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start.From = callbacks.FromLatest
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		time.Sleep(time.Second)
		embeddedtest.Produce(t, cluster, "orders", 1, 5)
		onceEach(t, 5, a)
		err := a.close()
		if _, failed := errors.AsType[*callbacks.CommitError](err); !failed {
			t.Errorf("Close = %v, want a CommitError", err)
		}
	})
}
