package loadreport

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// turnInterval is how often a member checks that another one counts.
	turnInterval = 10 * time.Second
	// silence is the age of a report at which its writer counts as gone.
	silence = workload.Refresh + turnInterval
)

// A turn tracks which member counts: the owner of the first partition that is
// being reported. Two members may count for a while, which does no harm.
type turn struct {
	checkedAt time.Time
	ahead     strategy.TopicPartition // a reported partition before this member's; zero if none is known
	mine      bool
}

// firstOf returns the member's first worker if it is the member's turn, or nil.
func (r *Reporter) firstOf(ctx context.Context, workers []*partition.Worker) *partition.Worker {
	topics := r.opts.Topics.Subscribed()
	i := slices.IndexFunc(topics, func(name string) bool {
		return r.opts.Topics.Exists(strategy.TopicPartition{Topic: name})
	})
	if i < 0 || len(workers) == 0 {
		r.turn = turn{}
		return nil
	}

	first := strategy.TopicPartition{Topic: topics[i]}
	switch {
	case workers[0].At == first:
		r.turn = turn{}
		return workers[0]
	case r.turn.checkedAt.IsZero(): // the first partition's owner needs time to report
		r.turn = turn{checkedAt: time.Now(), ahead: first}
	case time.Since(r.turn.checkedAt) >= turnInterval:
		r.checkTurn(ctx, workers[0].At)
	}

	if r.turn.mine {
		return workers[0]
	}
	return nil
}

// checkTurn usually reads one report. If reading fails, the turn stays as it
// is, and the member's next write reports the cause.
func (r *Reporter) checkTurn(ctx context.Context, own strategy.TopicPartition) {
	t := &r.turn
	t.checkedAt = time.Now()
	isAhead := func(p strategy.TopicPartition, report workload.Report) bool {
		return p.Compare(own) < 0 && time.Since(report.At) < silence
	}

	if !t.mine {
		reports, _ := r.opts.Store.Read(ctx, []strategy.TopicPartition{t.ahead})
		if reports == nil || isAhead(t.ahead, reports[t.ahead]) {
			return
		}
	}

	reports, _ := r.opts.Store.Read(ctx, nil)
	if reports == nil {
		return
	}
	t.mine = true
	for p, report := range reports {
		if isAhead(p, report) && (t.mine || p.Compare(t.ahead) < 0) {
			t.mine, t.ahead = false, p
		}
	}
}
