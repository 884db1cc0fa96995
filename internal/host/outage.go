package host

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/host/signals"
)

// Failing returns the sorted names of the signals whose latest measurement has
// failed, fully or partly. It leaves out those that the collector no longer
// measures, because the policy has changed or another member leads.
func (c *Collector) Failing() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.failing)), func(name string) bool {
		return !slices.Contains(c.scope.OfPartitions, name) && !slices.Contains(c.scope.OfMembers, name)
	})
}

// endsOutage reports whether values that the assignment in effect has lacked
// would now give more partitions an owner. Those must not stay unread for a
// hold-down, which may last for hours, or for ever. try is as in
// [Collector.dryRun].
func (c *Collector) endsOutage(ctx context.Context, try func(context.Context, *round.Round) *round.Decision) bool {
	c.mu.Lock()
	stable := c.stable
	if stable == nil || stable.Unread() == 0 {
		c.mu.Unlock()
		return false
	}
	group := stable.next(time.Now())
	missing := c.store.Apply(c.now(), group)
	c.mu.Unlock()
	if !signals.Worse(stable.missing, missing) {
		return false
	}

	ctx, cancel := stable.host.withTimeout(ctx)
	defer cancel()
	decision := try(ctx, stable.roundOf(group))
	return decision != nil && decision.Unread() < stable.Unread()
}
