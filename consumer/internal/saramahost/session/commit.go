package session

import (
	"context"
	"errors"
	"maps"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// Commit commits the feeds' dirty marks, and returns the partitions that
// failed. It reports those failures to the member's observer, except for
// [partition.ErrSeeked], which another commit mends. If ctx or the member ends
// first, the result is empty and the marks stay dirty.
func (m *Member) Commit(ctx context.Context, feeds []*Feed) commit.Failures {
	offsets, epochs := m.dirtyMarks(feeds)
	if len(offsets) == 0 {
		return nil
	}

	err := m.Committer.CommitInEpochs(ctx, offsets, epochs)
	var failed commit.Failures
	if partial, ok := errors.AsType[*callbacks.CommitError](err); ok {
		failed = partial.Failed
	} else if err != nil {
		if ctx.Err() == nil {
			m.Log.Error("marks were not committed", "error", err)
		}
		return nil
	}

	for _, f := range feeds {
		if o, sent := offsets[f.At]; sent && failed[f.At] == nil {
			f.committed(o)
		}
	}

	reported := maps.Clone(failed)
	for p, err := range failed {
		if errors.Is(err, partition.ErrSeeked) {
			delete(reported, p)
		}
	}
	m.Committer.ReportFailures(reported)
	return failed
}

// dirtyMarks returns the offsets to commit. It reads each seek epoch under the
// feed's lock, so that a later ResetOffset invalidates the commit.
func (m *Member) dirtyMarks(feeds []*Feed) (commit.Offsets, partition.Epochs) {
	offsets, epochs := commit.Offsets{}, partition.Epochs{}
	for _, f := range feeds {
		f.Lock()
		if f.Mark.Dirty {
			offsets[f.At] = f.Mark.Commit()
			epochs[f.At] = m.Table.Epoch(f.At)
		}
		f.Unlock()
	}
	return offsets, epochs
}

func (f *Feed) committed(o callbacks.Offset) {
	f.Lock()
	defer f.Unlock()
	if f.Mark.Commit() == o {
		f.Mark.Dirty = false
	}
}
