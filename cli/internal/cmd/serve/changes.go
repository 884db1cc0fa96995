package serve

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/format/pipe"
	hostpolicy "github.com/assignkit/assignkit/internal/group/policy"
)

// A ledGroup is a classic group that this process has assigned. Only its leader
// knows that it still leads, so the policy is checked when that leader polls.
type ledGroup struct {
	watch    *hostpolicy.Watch // nil if the policy cannot change
	heard    time.Time         // when the leader last sent a request
	checking atomic.Bool
	due      atomic.Bool // a new policy would move partitions
}

// forgetAfter is how long a group is kept without a request from its leader.
const forgetAfter = time.Hour

// leading returns the group of an assignment request, without its last assignment.
func (s *server) leading(q *pipe.Request) *ledGroup {
	maps.DeleteFunc(s.led, func(_ string, g *ledGroup) bool { return time.Since(g.heard) > forgetAfter })
	g := s.led[q.Group]
	if g == nil {
		g = &ledGroup{watch: s.host.NewWatch(q.Group, q.Timeout*3/4)}
		s.led[q.Group] = g
	}
	g.heard = time.Now()
	g.watch.Assigned(nil)
	g.due.Store(false)
	return g
}

// poll reports whether a group should rebalance. A trial may take long, so it runs
// in the background, and a later poll gets its result.
func (s *server) poll(ctx context.Context, group string) bool {
	g := s.led[group]
	if g == nil || g.watch == nil {
		return false
	}
	g.heard = time.Now()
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
