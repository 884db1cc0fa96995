package transact_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// TestRevokedInTransaction moves a partition during a transaction. If the
// transaction ends in time, all output is committed. If it ends too late, the
// partition is lost and its new owner repeats the work. The old owner then
// commits only the output of the partition that it keeps.
func TestRevokedInTransaction(t *testing.T) {
	for _, late := range []bool{false, true} {
		embeddedtest.RunVirtual(t, fmt.Sprintf("late=%v", late), func(t *testing.T) {
			const records = 100
			c := startCluster(t, 2, records)
			cfg := config(c, "a")
			if late {
				cfg.Consumer.RebalanceTimeout = 2 * time.Second
			}
			var handled atomic.Int64
			midway, release := make(chan struct{}), make(chan struct{})
			var opened atomic.Bool
			a := startWith(t, cfg, func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
				defer handled.Add(int64(len(b.Messages)))
				return copying(ctx, b, o)
			}, func(s *transact.Session) {
				s.Midway(func() {
					if !opened.Swap(true) {
						close(midway)
					}
					<-release
				})
			})
			defer func() { // lets the session stop if the test fails
				select {
				case <-release:
				default:
					close(release)
				}
			}()
			<-midway
			embeddedtest.Eventually(t, "a has made all results", func() bool { return handled.Load() == 2*records })
			b := start(t, config(c, "b"), copying)
			if late {
				embeddedtest.Eventually(t, "a has lost it", func() bool { return slices.Contains(a.noted(), "lost(failed) 1") })
				waitCommitted(t, c, 2, records) // committed by b
			} else {
				embeddedtest.Eventually(t, "a partition is on its way to b", func() bool { return len(a.Consumer().Owned()) < 2 || revoking(a) })
				if got := a.noted(); len(got) != 1 || len(b.noted()) > 0 {
					t.Errorf("with a transaction open, a is told %q and b %q", got, b.noted())
				}
			}
			close(release)
			embeddedtest.Eventually(t, "b has a partition", func() bool { return slices.Contains(b.noted(), "assign 1") })
			waitCommitted(t, c, 2, 2*records)
			want := map[bool]string{true: "lost(failed) 1", false: "revoke 1"}[late]
			if got := a.noted(); len(got) != 2 || got[1] != want {
				t.Errorf("a is told %q, wanted %s", got, want)
			}
			a.closes()
			b.closes()
			once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: records, 1: records})
		})
	}
}

// revoking reports whether the member is revoking partitions.
func revoking(r *run) bool { return r.Consumer().Stats().State == "revoking" }

// After a backward seek, an older, higher offset must not be taken as proof
// that a commit with an unknown outcome succeeded.
func TestSeekBack(t *testing.T) { embeddedtest.Virtual(t, testSeekBack) }

func testSeekBack(t *testing.T) {
	const records = 500
	c := startCluster(t, 1, records)
	var handled atomic.Int64
	a := start(t, config(c, "a"), func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
		defer handled.Add(int64(len(b.Messages)))
		return copying(ctx, b, o)
	})
	waitCommitted(t, c, 1, records)
	failed := answer(t, c, kmsg.EndTxn, 1, endTxn(kerr.UnknownServerError))
	at := strategy.TopicPartition{Topic: in}
	if err := a.Consumer().Seek(at, callbacks.Start{From: callbacks.FromOffset, Offset: 0}); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Eventually(t, "all records are handled again, and a commit fails", func() bool { return handled.Load() == 2*records && failed.Load() == 1 })
	embeddedtest.Produce(t, c, in, 0, 1)
	waitCommitted(t, c, 1, records+1)
	a.closes()
	seen := map[string]int{}
	for _, v := range read(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted) {
		seen[v]++
	}
	for offset := range records {
		if n := seen[fmt.Sprintf("%s-0@%d", in, offset)]; n != 2 {
			t.Fatalf("of offset %d, which was handled twice, %d results are seen", offset, n)
		}
	}
}
