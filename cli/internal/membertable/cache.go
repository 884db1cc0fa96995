package membertable

import (
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// Cached returns a function like [Table.Apply] that searches the table only
// once for each instance id and rack. It suits a simulation, which describes
// every member in every step. The function is safe for concurrent use, and its
// memory grows with the names that it sees.
func (t *Table) Cached() func(*strategy.Member) {
	type name struct{ instance, rack string }
	var mu sync.Mutex
	known := map[name]settings{}

	return func(m *strategy.Member) {
		mu.Lock()
		defer mu.Unlock()

		key := name{m.InstanceID, m.Rack}
		found, ok := known[key]
		if !ok {
			found = t.settingsOf(m)
			known[key] = found
		}
		found.apply(m)
	}
}
