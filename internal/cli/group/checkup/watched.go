package checkup

import (
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/grouplog/stored"
	"github.com/assignkit/assignkit/internal/live"
	"github.com/assignkit/assignkit/strategy"
)

// watched is what a check has seen of one group.
type watched struct {
	last     *live.Group
	settled  *live.Group // the last look outside a rebalance; nil if there was none
	err      error       // of the last look
	activity *stored.Activity
	elapsed  time.Duration // from the first look to the last
	changes  int           // rebalances that the looks have shown
	// behind has the partitions with lag whose owner and offset have not
	// changed since the first look.
	behind map[strategy.TopicPartition]position
}

// A position is where a member is in a partition.
type position struct {
	member         string
	committed, end int64
}

func positions(g *live.Group) map[strategy.TopicPartition]position {
	out := map[strategy.TopicPartition]position{}
	for i := range g.Topics {
		t := &g.Topics[i]
		for p, owner := range t.Owner {
			if owner >= 0 && t.Lag(p) > 0 {
				out[strategy.TopicPartition{Topic: t.Name, Partition: int32(p)}] = position{
					g.Members[owner].ID, t.Committed[p], t.End[p],
				}
			}
		}
	}
	return out
}

func newWatched(g *live.Group, activity *stored.Activity, now time.Time) *watched {
	w := &watched{last: g, activity: activity, behind: positions(g)}
	if !g.Moving() {
		w.settled = g
	}
	maps.DeleteFunc(w.behind, func(p strategy.TopicPartition, at position) bool {
		return activity.OnSchedule(p, at.committed, now)
	})
	return w
}

// suspect reports whether another look could add or remove a finding. Between
// the two rounds of a cooperative rebalance, partitions briefly have no owner.
func (w *watched) suspect() bool {
	return !w.gone() && (w.settled == nil || len(w.behind) > 0 ||
		w.elapsed < 2*time.Second && len(w.last.Members) > 0 && len(w.last.Unconsumed()) > 0)
}

func (w *watched) gone() bool { return (&live.Result{Err: w.err}).Missing() }

// update takes in a further look. A partition whose log must have grown by now,
// and has not, stops being a suspect.
func (w *watched) update(r live.Result, elapsed time.Duration, mustGrow func(strategy.TopicPartition) bool) {
	if w.err = r.Err; r.Err != nil {
		return
	}
	g := r.Group
	if !g.Moving() {
		sameID := func(a, b live.Member) bool { return a.ID == b.ID }
		if w.last.Moving() || g.Epoch != w.last.Epoch || !slices.EqualFunc(g.Members, w.last.Members, sameID) {
			w.changes++
		}
		w.settled = g
	}
	w.last, w.elapsed = g, elapsed
	now := positions(g)
	maps.DeleteFunc(w.behind, func(p strategy.TopicPartition, was position) bool {
		is := now[p]
		return is.member != was.member || is.committed != was.committed || mustGrow(p) && is.end <= was.end
	})
}
