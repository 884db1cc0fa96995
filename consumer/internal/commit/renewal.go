package commit

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/wire"
)

const (
	// renewInterval is the time between commits of an unchanged offset. Kafka keeps
	// offsets for seven days by default.
	renewInterval = time.Hour
	// repairTime is how long a late commit may still arrive and lower an offset:
	// one without a response, or a second write of a stored start.
	repairTime = 2 * time.Minute
	// repairInterval replaces renewInterval during repairTime.
	repairInterval = 5 * time.Second
)

// A Renewer adds unchanged offsets to automatic commits. Kafka expires an offset
// by the time of its commit, as soon as no member subscribes to its topic. Only
// an empty classic group counts from the time it emptied. A Renewer runs on the
// event loop.
type Renewer struct {
	// InTransaction, if not nil, commits the offsets in the member's place.
	InTransaction func([]wire.Offset)
	// OnlyRepairs renews only during repairTime.
	OnlyRepairs bool
	Log         *slog.Logger

	renewedAt    time.Time
	repairsUntil time.Time
	doubts       int          // unanswered commits and stored starts, as last counted
	starts       atomic.Int64 // stored starts; any goroutine may add one
	warnings     wait.LogLimit
}

// renewals returns the unchanged offsets to add to the workers' commit.
func (c *Committer) renewals(workers []*partition.Worker, last bool) []wire.Offset {
	r := &c.Renewer
	due := r.advance(c.loop.Unanswered(), last)
	if !due {
		return nil
	}
	// A commit that names its topic would be stored for a recreated one.
	workers = slices.DeleteFunc(slices.Clone(workers), (*partition.Worker).IsMissing)
	if r.InTransaction != nil {
		r.InTransaction(c.table.Known(workers))
		return nil
	}
	return c.table.Renewable(workers, last)
}

// advance reports whether a commit is to renew. Unless that is a last commit, which
// covers only some partitions, the next interval then begins.
func (r *Renewer) advance(unanswered int, last bool) bool {
	now := time.Now()
	doubts := unanswered + int(r.starts.Load())
	if doubts != r.doubts {
		r.doubts = doubts
		r.repairsUntil = now.Add(repairTime)
	}
	interval := renewInterval
	switch {
	case now.Before(r.repairsUntil):
		interval = repairInterval
	case r.OnlyRepairs:
		return false
	}
	if last {
		return true
	}
	due := now.Sub(r.renewedAt) >= interval
	if due {
		r.renewedAt = now
	}
	return due
}

// report logs a failure. It is no failed commit, as it loses no progress.
func (r *Renewer) report(codes []wire.Code) {
	for _, code := range codes {
		if code != wire.None && code != wire.UnknownMemberID {
			r.warnings.Warn(r.Log, "renewing committed offsets failed", "error", sarama.KError(code))
			return
		}
	}
}
