package commit

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// renewInterval is the time between commits of an unchanged offset. Kafka keeps
	// offsets for seven days by default.
	renewInterval = time.Hour
	// repairTime is how long a late commit may still arrive and lower an offset:
	// one without a response, or a second write of a stored start.
	repairTime = 2 * time.Minute
	// repairInterval replaces renewInterval for repairTime after a commit without
	// a response.
	repairInterval = 5 * time.Second
)

// A Renewer adds unchanged offsets to automatic commits. Kafka expires an offset
// by the time of its commit, as soon as no member subscribes to its topic. Only
// an empty classic group counts from the time it emptied. A Renewer runs on the
// event loop.
type Renewer struct {
	// OnlyRepairs renews only during repairTime.
	OnlyRepairs bool
	Log         *slog.Logger

	renewedAt    time.Time
	repairsUntil time.Time
	unanswered   int // commits without a response, as last counted
	warnings     wait.LogLimit

	mu     sync.Mutex
	starts map[strategy.TopicPartition]time.Time // when each recent start was stored or found
}

// noteStart has a partition renewed once, after repairTime. Another member may
// have stored its start too. Any goroutine may call noteStart.
func (r *Renewer) noteStart(p strategy.TopicPartition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.starts == nil {
		r.starts = map[strategy.TopicPartition]time.Time{}
	}
	r.starts[p] = time.Now()
}

// takeStarts returns the partitions of noteStart that a commit is to renew.
func (r *Renewer) takeStarts(last bool) map[strategy.TopicPartition]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	due := map[strategy.TopicPartition]bool{}
	for p, at := range r.starts {
		switch {
		case last: // it covers only some partitions
			due[p] = true
		case time.Since(at) >= repairTime:
			due[p] = true
			delete(r.starts, p)
		}
	}
	return due
}

// renewals returns the unchanged offsets to add to the workers' commit.
func (c *Committer) renewals(workers []*partition.Worker, last bool) []wire.Offset {
	r := &c.Renewer
	all := r.advance(c.loop.Unanswered(), last)
	started := r.takeStarts(last)
	if !all && len(started) == 0 {
		return nil
	}
	workers = slices.DeleteFunc(slices.Clone(workers), func(w *partition.Worker) bool {
		due := all || started[w.At]
		return !due || w.IsMissing() // a commit that names its topic would be stored for a recreated one
	})
	if c.Transactions != nil {
		c.Transactions.Renew(c.table.Known(workers))
		return nil
	}
	return c.table.Renewable(workers, last)
}

// advance reports whether a commit is to renew all its partitions. Unless that is a
// last commit, which covers only some partitions, the next interval then begins.
func (r *Renewer) advance(unanswered int, last bool) bool {
	now := time.Now()
	if unanswered != r.unanswered {
		r.unanswered = unanswered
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
