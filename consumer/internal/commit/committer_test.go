package commit

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

var (
	p0, p1 = parttest.At(0), parttest.At(1)
	both   = []strategy.TopicPartition{p0, p1}
)

const (
	errDenied = sarama.ErrTopicAuthorizationFailed
	denied    = wire.Code(errDenied)
)

func newReporter(r *parttest.Rig) *Reporter {
	return &Reporter{
		Problems: &r.Problems, StalledAfter: time.Minute,
		Returned: func(result Result) { r.Notef("returned %d ok=%v", len(result.Offsets), result.Err == nil) },
		Failed:   func(err *callbacks.CommitError) { r.Notef("reported %d", len(err.Failed)) },
	}
}

type member struct {
	*parttest.Rig
	*Committer
	held *parttest.Loop
}

// withMember runs a test whose member has processed both partitions up to
// offset 10. The test responds to each commit.
func withMember(t *testing.T, test func(member)) {
	parttest.Run(t, func(r *parttest.Rig) {
		table, loop := partition.NewTable(r.TableOptions()), &parttest.Loop{Journal: r.Journal, Holds: true}
		table.Track(both, partition.Offsets{})
		table.Add(both)
		table.SetStarts(both, partition.Offsets{}, nil, nil)
		table.Start(both)
		time.Sleep(time.Second)
		test(member{r, New(loop, table, newReporter(r), r.Shutdown, false), loop})
	})
}

// commit commits partition 0, and responds with a code.
func (m member) commit(offset int64, code wire.Code) (err error) {
	m.CommitAsync(Offsets{p0: {Offset: offset}}, func(result error) { err = result })
	m.held.Respond(code)
	return err
}

func (m member) readiness() error { return errors.Join(m.Problems.Errors()...) }

func TestCommitInTwoRequestsWaitsForBoth(t *testing.T) {
	withMember(t, func(m member) {
		m.table.Rewind(p0)
		result := make(chan error, 1)
		go func() { result <- m.Commit(m.T.Context(), Offsets{p0: {Offset: 3}, p1: {Offset: 7}}) }()
		m.held.Respond(wire.None)
		m.Expect("commit 1@7", "rewind 0@3")
		m.held.Respond(denied)
		m.Expect("returned 2 ok=false")
		m.Is(<-result, errDenied)
	})
}

func TestCodes(t *testing.T) {
	for code, want := range map[wire.Code]struct{ result, readiness error }{
		wire.None:            {},
		denied:               {errDenied, errDenied},
		wire.UnknownMemberID: {callbacks.ErrNotOwned, nil},
		wire.RequestTimedOut: {shutdown.ErrUnclean, shutdown.ErrUnclean},

		wire.Code(sarama.ErrOffsetMetadataTooLarge): {sarama.ErrOffsetMetadataTooLarge, nil},
	} {
		withMember(t, func(m member) {
			m.Is(m.commit(5, code), want.result)
			m.Is(m.readiness(), want.readiness)
			m.Is(m.Err(), nil) // shutdown has not begun
			m.Is(m.commit(6, wire.None), nil)
			m.Is(m.readiness(), nil)
			m.Equal(m.table.Worker(p0).Committed.Load(), 6)
		})
	}
}

func TestCommitsThatAreNotSent(t *testing.T) {
	withMember(t, func(m member) {
		ctx, cancel := context.WithCancel(m.T.Context())
		defer cancel()
		offsets := Offsets{p0: {Offset: 3}}
		before := m.table.Epochs(offsets)
		m.table.Rewind(p0)
		m.Is(m.CommitInEpochs(ctx, offsets, before), partition.ErrSeeked)
		m.Is(m.Commit(ctx, Offsets{parttest.At(9): {}}), callbacks.ErrNotOwned)
		m.Is(m.Commit(ctx, nil), nil)
		cancel()
		m.Is(m.Commit(ctx, offsets), context.Canceled)
		m.Expect("returned 1 ok=false", "returned 1 ok=false")
	})
}

func TestEachCallerGetsOneReply(t *testing.T) {
	withMember(t, func(m member) {
		for range 2 {
			m.Overwrite(Offsets{p0: {}}, m.Fail)
		}
		time.Sleep(2 * time.Minute)
		m.Is(m.readiness(), ErrPending)
		m.Take()
		m.Close()
		m.held.Respond(wire.None)
		m.Expect("failed: consumer: not running", "failed: consumer: not running")
		m.Is(m.Commit(m.T.Context(), Offsets{p0: {}}), shutdown.ErrNotRunning)
	})
}

func TestAutoRepeatsOnlyWhatFailed(t *testing.T) {
	withMember(t, func(m member) {
		m.held.Post(m.Auto)
		m.held.Respond(wire.None, denied)
		m.Expect("commit 0@10", "commit 1@10", "returned 2 ok=false", "reported 1")
		m.held.Post(m.Auto)
		m.held.Post(m.Auto)
		m.held.Respond(wire.UnknownMemberID) // OnLost reports this
		m.Expect("commit 1@10", "returned 1 ok=false")
	})
}

func TestFlushWaitsForTheResponse(t *testing.T) {
	withMember(t, func(m member) {
		go func() {
			m.Flush(m.T.Context(), m.table.Workers()[:1])
			m.Notef("flushed")
		}()
		m.Expect("commit 0@10")
		m.held.Respond(wire.None)
		m.Expect("returned 1 ok=true", "flushed")
	})
}
