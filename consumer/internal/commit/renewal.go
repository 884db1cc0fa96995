package commit

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/strategy"
)

// A Renewer adds unchanged offsets to automatic commits. Kafka expires an
// offset by the time of its commit, as soon as no member subscribes to its
// topic. Only an empty classic group counts from the time it emptied. A Renewer
// runs on the event loop.
type Renewer struct {
	OnlyRepairs bool // see [offsetrule.Commit]
	Log         *slog.Logger

	warnings loglimit.Limit

	mu       sync.Mutex
	schedule *offsetrule.Schedule
}

// noteStart may be called by any goroutine.
func (r *Renewer) noteStart(p strategy.TopicPartition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.schedule.NoteStart(time.Now(), p)
}

func (r *Renewer) takeDue(unanswered int, last bool) offsetrule.Due {
	r.mu.Lock()
	defer r.mu.Unlock()
	commit := offsetrule.Commit{Last: last, OnlyRepairs: r.OnlyRepairs, Unanswered: unanswered}
	return r.schedule.Step(time.Now(), commit)
}

// RenewOnce has a partition's offset committed again within minutes, or when
// it is revoked. Any goroutine may call it.
func (c *Committer) RenewOnce(p strategy.TopicPartition) { c.Renewer.noteStart(p) }

// renewals returns the unchanged offsets to add to the workers' commit.
func (c *Committer) renewals(workers []*partition.Worker, last bool) []wire.Offset {
	due := c.Renewer.takeDue(c.loop.Unanswered(), last)
	if due.IsEmpty() {
		return nil
	}

	workers = slices.DeleteFunc(slices.Clone(workers), func(w *partition.Worker) bool {
		return !due.Has(w.At) || w.IsMissing() // a commit that names its topic would be stored for a recreated one
	})

	if c.Transactions != nil {
		c.Transactions.Renew(c.table.Known(workers))
		return nil
	}
	return c.table.Renewable(workers, last)
}

// report logs a failure. It is no failed commit, as it loses no progress.
func (r *Renewer) report(codes []wire.Code) {
	for _, code := range codes {
		if code != wire.None && code != wire.UnknownMemberID {
			r.warnings.Warn(r.Log, "renewing committed offsets failed", "error", groupclient.CommitError(code))
			return
		}
	}
}
