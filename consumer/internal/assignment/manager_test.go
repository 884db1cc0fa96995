package assignment

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/strategy"
)

var p0, p1 = parttest.At(0), parttest.At(1)

// A rig drives a manager as the event loop does.
type rig struct {
	*parttest.Rig
	m        *Manager
	loop     *parttest.Loop
	onAssign func(*callbacks.Assignment) error
	revoked  error // the result of OnRevoke
}

func withManager(t *testing.T, test func(*rig)) {
	parttest.Run(t, func(parts *parttest.Rig) {
		r := &rig{Rig: parts, loop: &parttest.Loop{Journal: parts.Journal}}
		r.onAssign = func(*callbacks.Assignment) error { return nil }
		below := r.TableOptions()
		table := partition.NewTable(below)
		reporter := &commit.Reporter{Problems: &r.Problems, StalledAfter: time.Hour, Returned: func(commit.Result) {}}
		r.m = New(Options{
			Callbacks: r, Preparer: r, PrepareTimeout: 5 * time.Second, RevokeTimeout: 10 * time.Second,
			RebalanceTimeout: time.Minute, SlowCallback: time.Minute,
			Table: table, Committer: commit.New(r.loop, table, reporter, r.Shutdown, false),
			ClusterID: func() string { return "" },
			Topics:    below.Topics, Starts: below.Starts, Problems: &r.Problems, Shutdown: r.Shutdown, Log: r.Log,
			Post: r.loop.Post, Call: r.loop.Call, Owns: r.loop.Owns, Fail: r.Fail, Trouble: below.Trouble,
			MemberID: func() string { return "member" }, CommitsByID: func() bool { return false },
			LossReason: func() callbacks.LossReason { return callbacks.LossExpired },
			Events: Events{
				CallbackBlocked: func(b Blocked) { r.Notef("%s blocks for %v", b.Callback, b.For) },
				HandlerLate: func(_ strategy.TopicPartition, offset int64, after time.Duration) {
					r.Notef("cancelled at %d after %v", offset, after)
				},
				HandlerAbandoned: func(strategy.TopicPartition, int64, time.Duration) { r.Notef("abandoned") },
				HandlerReturned:  func(strategy.TopicPartition) { r.Notef("returned") },
				CallbackReturned: func(Returned) {}, PreparerReturned: func(Returned) {},
			},
		})
		test(r)
	})
}

func (r *rig) Assigned(_ context.Context, a *callbacks.Assignment) error {
	r.Notef("assign %v", a.Added[0].Partitions)
	return r.onAssign(a)
}

func (r *rig) Revoked(_ context.Context, v *callbacks.Revocation) error {
	r.Notef("revoke %v", v.Removed[0].Partitions)
	return r.revoked
}

func (r *rig) Lost(_ context.Context, l *callbacks.Loss) error {
	r.Notef("%s %v", l.Reason, l.Removed[0].Partitions)
	return nil
}

func (r *rig) Preparing(ctx context.Context, _ *callbacks.Preparation) error {
	r.Notef("prepare")
	<-ctx.Done()
	return nil
}

func (r *rig) Discarded(context.Context, *callbacks.Preparation) error {
	r.Notef("discard")
	return nil
}

// assign also gives the partitions time to handle their records.
func (r *rig) assign(parts ...strategy.TopicPartition) error {
	defer time.Sleep(time.Second)
	c := Change{Partitions: parts, Deadline: time.Now().Add(time.Minute)}
	r.loop.Post(func() { c.Prepared = r.m.Claim(parts) })
	defer r.m.Enter(c)()
	err := r.m.Assign(r.Shutdown.Callbacks, c)
	r.m.opts.Table.Start(parts)
	return err
}

func (r *rig) revoke(parts ...strategy.TopicPartition) {
	c := Change{Partitions: parts, Deadline: time.Now().Add(time.Minute)}
	defer r.m.Enter(c)()
	r.m.Revoke(r.Shutdown.Callbacks, c)
}

func (r *rig) lose(c Change) {
	defer r.m.Enter(c)()
	r.m.Lose(r.Shutdown.Callbacks, c)
}

func list(parts ...strategy.TopicPartition) []strategy.TopicPartition { return parts }

// stallAt3 calls f for offset 3 of partition 0.
func (r *rig) stallAt3(f func(context.Context) bool) {
	r.Handle = func(p *partition.Partition, offset int64) bool { return p.At != p0 || offset != 3 || f(p.Handlers) }
}

func TestStartOfOnAssignBeatsTheCommit(t *testing.T) {
	withManager(t, func(r *rig) {
		r.Handle = func(_ *partition.Partition, offset int64) bool { r.Notef("handle %d", offset); return true }
		r.Cluster.SetCommitted(parttest.Group, p0, 9, "")
		r.Cluster.SetCommitted(parttest.Group, p1, 9, "note")
		r.Is(r.assign(p0), nil)
		r.onAssign = func(a *callbacks.Assignment) error {
			r.Equal(a.Committed[p1], callbacks.Offset{Offset: 9, Metadata: "note"})
			r.Equal(a.TopicIDs[parttest.Topic], r.Metadata.ID(parttest.Topic))
			return a.SetStart(p1, partition.AtOffset(8))
		}
		r.Is(r.assign(p1), nil)
		r.Expect("assign [0]", "handle 9", "assign [1]", "handle 8", "handle 9")
	})
}

func TestRevocationWaitsForTheHandler(t *testing.T) {
	const cancelled = "cancelled at 3 after 10s"
	for name, test := range map[string]struct {
		handler func(context.Context) bool
		want    []string
	}{
		"finishes": {
			func(context.Context) bool { time.Sleep(5 * time.Second); return true },
			[]string{"commit 0@4", "commit 1@10", "revoke [0 1]"},
		},
		"obeys its context": {
			func(ctx context.Context) bool { <-ctx.Done(); return false },
			[]string{cancelled, "commit 0@3", "commit 1@10", "revoke [0 1]"},
		},
		"is stuck": {
			func(context.Context) bool { time.Sleep(20 * time.Second); return true },
			[]string{cancelled, "abandoned", "undrained [0]", "commit 1@10", "revoke [1]", "returned"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withManager(t, func(r *rig) {
				r.stallAt3(test.handler)
				r.Is(r.assign(p0, p1), nil)
				r.Take()
				r.revoke(p0, p1)
				time.Sleep(time.Minute)
				r.Expect(test.want...)
			})
		})
	}
}

func TestSlowCommitLeavesTimeForOnRevoke(t *testing.T) {
	withManager(t, func(r *rig) {
		r.loop.Holds = true
		r.Is(r.assign(p0), nil)
		began := time.Now()
		r.revoke(p0)
		r.Equal(time.Since(began), 30*time.Second)
		r.Expect("assign [0]", "commit 0@10", "revoke [0]")
	})
}

func TestLossCancelsHandlersAndCommitsNothing(t *testing.T) {
	withManager(t, func(r *rig) {
		r.stallAt3(func(ctx context.Context) bool {
			<-ctx.Done()
			r.Notef("lost=%v", WasLost(ctx))
			return false
		})
		r.Is(r.assign(p0, p1), nil)
		r.lose(Change{Partitions: list(p0, p1), Deleted: list(p1)})
		r.Expect("assign [0 1]", "lost=true", "expired [0]", "deleted [1]")
	})
}

func TestFailedOnAssign(t *testing.T) {
	withManager(t, func(r *rig) {
		results := []error{io.EOF, io.EOF, nil}
		r.onAssign = func(*callbacks.Assignment) (err error) {
			err, results = results[0], results[1:]
			return err
		}
		r.Is(r.assign(p0), io.EOF)
		r.m.opts.RetryAssign = true
		r.Is(r.assign(p1), nil)
		r.revoke(p0, p1)
		r.Expect("assign [0]", "assign [1]", "revoke [1]", "assign [1]", "commit 1@10", "revoke [0 1]")
		r.Equal(len(r.Problems.Errors()), 0)
	})
}

func TestUnknownOffsetsDeferOnAssign(t *testing.T) {
	withManager(t, func(r *rig) {
		r.Cluster.Ignore(kmsg.OffsetFetch)
		r.Is(r.assign(p0, p1), nil)
		r.revoke(p1)
		r.Expect()
		r.Is(r.Problems.Errors()[0], errNoOffsets)
		r.Cluster.Ignore()
		time.Sleep(time.Minute)
		r.revoke(p0)
		r.Expect("assign [0]", "commit 0@10", "revoke [0]")
		r.Equal(len(r.Problems.Errors()), 0)
	})
}

// A commit for the old topic has been stored for the new one.
func TestOffsetOfDeletedTopicIsDropped(t *testing.T) {
	withManager(t, func(r *rig) {
		r.Is(r.assign(p0), nil)
		r.lose(Change{Partitions: list(p0), Deleted: list(p0)})
		r.Cluster.DeleteTopic(parttest.Topic)
		r.Cluster.CreateTopic(parttest.Topic, 1)
		r.Cluster.SetCommitted(parttest.Group, p0, 10, "")
		r.Is(r.m.opts.Topics.RefreshOnce(r.T.Context()), nil)
		r.Take()
		r.onAssign = func(a *callbacks.Assignment) error { r.Equal(len(a.Committed), 0); return nil }
		r.Is(r.assign(p0), nil)
		r.Expect("commit 0@0", "assign [0]")
	})
}

func TestSlowCallbackIsReported(t *testing.T) {
	withManager(t, func(r *rig) {
		r.onAssign = func(*callbacks.Assignment) error { time.Sleep(40 * time.Second); return nil }
		r.Is(r.assign(p0), nil)
		r.Expect("assign [0]", "assign blocks for 30s")
	})
}

func TestErrorOfOnRevokeCountsInShutdown(t *testing.T) {
	withManager(t, func(r *rig) {
		r.revoked = io.EOF
		r.Is(r.assign(p0, p1), nil)
		r.revoke(p0)
		r.Is(r.Shutdown.Err(), nil)
		r.Shutdown.Begin()
		r.revoke(p1)
		r.Is(r.Shutdown.Err(), io.EOF)
	})
}

func TestPreparation(t *testing.T) {
	withManager(t, func(r *rig) {
		prepare := func(parts ...strategy.TopicPartition) {
			r.loop.Post(func() { r.m.Prepare(1, parts, func(strategy.TopicPartition) { r.Notef("ready") }) })
		}
		prepare(p0)
		prepare(p0)
		r.Expect("prepare")
		prepare()
		r.Expect("discard")
		prepare(p0)
		time.Sleep(5 * time.Second)
		r.Expect("prepare", "ready")
		r.Is(r.assign(p0), nil)
		r.Is(r.m.AwaitPreparations(), nil)
		r.Expect("assign [0]")
	})
}
