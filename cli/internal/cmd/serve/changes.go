package serve

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/host/edit"
)

// A ledGroup is a classic group that this process has assigned. Only its leader
// knows that it still leads, so the policy is checked when that leader polls.
type ledGroup struct {
	watch    *edit.Watch
	heard    time.Time // when the leader last sent a request
	polled   time.Time
	checking atomic.Bool
	due      atomic.Bool // a new policy would move partitions
}

const (
	// forgetAfter is how long a group is kept without a request from its leader.
	forgetAfter = time.Hour
	// trustFor is how long after a poll the accepted policy still holds. Another
	// leader may have accepted a newer one since.
	trustFor = time.Minute
)

// leading returns the group of an assignment request, without its last assignment.
func (s *server) leading(q *pipe.Request) *ledGroup {
	s.ledMu.Lock()
	defer s.ledMu.Unlock()
	g := s.led[q.Group]
	if g != nil && time.Since(g.polled) > trustFor {
		g.watch.Release()
		g = nil
	}
	if g == nil {
		g = &ledGroup{watch: s.host.NewWatch(q.Timeout*3/4, "group", q.Group)}
		s.led[q.Group] = g
	}
	g.heard = time.Now()
	g.watch.Keep()
	g.watch.Joining()
	g.due.Store(false)
	return g
}

// poll reports whether a group should rebalance. A dry run may take long, so it runs
// in the background, and a later poll gets its result.
func (s *server) poll(ctx context.Context, group string) bool {
	s.ledMu.Lock()
	defer s.ledMu.Unlock()
	g := s.led[group]
	if g == nil || g.watch.Status() == nil {
		return false
	}
	g.heard, g.polled = time.Now(), time.Now()
	g.watch.Keep()
	due := g.due.Swap(false)
	busy := g.checking.Swap(true)
	if !busy {
		s.background.Go(func() {
			defer g.checking.Store(false)
			g.watch.Check(ctx)
		})
	}
	return due
}

// forgetLeaders lets go of the groups that this process no longer leads, and of
// the replaced plugins that they keep.
func (s *server) forgetLeaders() {
	s.ledMu.Lock()
	defer s.ledMu.Unlock()
	for name, g := range s.led {
		silence := time.Since(g.heard)
		if silence > trustFor {
			g.watch.Release()
		}
		if silence > forgetAfter {
			delete(s.led, name)
		}
	}
}
