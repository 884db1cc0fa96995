package host

import (
	"maps"
	"slices"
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
