package commit

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A reader has processed partition 0 up to offset 4.
type reader struct {
	*parttest.Rig
	commits *Standalone
	p       partition.Partition
	failure error
}

func (r *reader) All() []*partition.Partition { return []*partition.Partition{&r.p} }

func (r *reader) Get(p strategy.TopicPartition) *partition.Partition {
	if p != p0 {
		return nil
	}
	return &r.p
}

func (r *reader) stored() int64 { return r.Cluster.Committed(parttest.Group, p0).Offset }

func withReader(t *testing.T, test func(context.Context, *reader)) {
	parttest.Run(t, func(rig *parttest.Rig) {
		r, ctx := &reader{Rig: rig}, rig.Shutdown.Handlers
		r.p.Init(ctx, ctx, p0, &r.Positions)
		r.p.Progress.Advance(4)
		r.commits = NewStandalone(StandaloneOptions{
			Interval: time.Second, Client: r.Client, Partitions: r, Positions: &r.Positions, Log: r.Log,
			Fail: func(err error) { r.failure = err }, Reporter: newReporter(rig),
		})
		test(ctx, r)
	})
}

func TestStandaloneCommitsProgressOnce(t *testing.T) {
	withReader(t, func(ctx context.Context, r *reader) {
		go r.commits.Run(ctx)
		time.Sleep(time.Minute)
		r.Expect("returned 1 ok=true")
		r.Equal(r.stored(), 4)
	})
}

func TestStandaloneManual(t *testing.T) {
	withReader(t, func(ctx context.Context, r *reader) {
		r.commits.Manual = true
		r.Is(r.commits.Flush(ctx), nil)
		if r.commits.Commit(ctx, Offsets{p0: {Offset: -2}}) == nil {
			r.T.Error("a negative offset was accepted")
		}
		r.Equal(r.stored(), -1)
		r.Is(r.commits.Commit(ctx, Offsets{p0: {Offset: 2}, p1: {Offset: 2}}), callbacks.ErrNotOwned)
		r.Equal(r.stored(), 2)
	})
}

func TestStandaloneRefusals(t *testing.T) {
	for code, want := range map[wire.Code]struct{ result, failure, readiness error }{
		wire.UnknownMemberID: {ErrGroupHasMembers, ErrGroupHasMembers, nil},
		wire.GroupAuthorizationFailed: {
			groupclient.ErrUnauthorized, groupclient.ErrUnauthorized, groupclient.ErrUnauthorized,
		},
		denied: {errDenied, nil, errDenied},
	} {
		withReader(t, func(ctx context.Context, r *reader) {
			r.Cluster.RefuseCommits(int16(code))
			r.Is(r.commits.Flush(ctx), want.result)
			r.Is(r.failure, want.failure)
			r.Is(errors.Join(r.Problems.Errors()...), want.readiness)
			r.Expect("returned 1 ok=false", "reported 1")
		})
	}
}

func TestStandaloneNamesUnansweredPartitions(t *testing.T) {
	withReader(t, func(ctx context.Context, r *reader) {
		r.Cluster.Ignore(kmsg.OffsetCommit)
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		failed, _ := errors.AsType[*callbacks.CommitError](r.commits.Flush(ctx))
		r.Is(failed.Failed[p0], context.DeadlineExceeded)
	})
}

func TestKeepAliveRestoresAnExpiredOffset(t *testing.T) {
	withReader(t, func(ctx context.Context, r *reader) {
		r.p.Committed.Store(4)
		go r.commits.Run(ctx)
		go r.commits.KeepAlive(ctx)
		time.Sleep(12 * time.Second)
		r.Equal(r.stored(), 4)
	})
}

// Each refused renewal shows in the log.
func TestKeepAliveRenews(t *testing.T) {
	for _, test := range []struct {
		interval time.Duration
		code     wire.Code
		warnings int
	}{
		{time.Millisecond, denied, 120}, {time.Second, denied, 6}, {time.Hour, denied, 3},
		{time.Second, wire.None, 0}, {time.Second, wire.UnknownMemberID, 0},
	} {
		withReader(t, func(ctx context.Context, r *reader) {
			var log strings.Builder
			r.commits.Log = slog.New(slog.NewTextHandler(&log, nil))
			r.commits.Interval, r.commits.DialTimeout = test.interval, time.Minute
			r.Cluster.SetCommitted(parttest.Group, p0, 7, "kept")
			r.Cluster.RefuseCommits(int16(test.code))
			ctx, cancel := context.WithTimeout(ctx, time.Minute+time.Millisecond)
			defer cancel()
			r.commits.KeepAlive(ctx)
			r.Equal(strings.Count(log.String(), "renewing"), test.warnings)
			r.Equal(r.stored(), 7)
			r.Equal(r.Cluster.Metadata(parttest.Group, p0), "kept")
		})
	}
}
