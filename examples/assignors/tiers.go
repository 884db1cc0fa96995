package assignors

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Tiers reserves topics for tiers of members, by a table that can change while
// the group runs. The zero value reserves nothing.
type Tiers struct{ table atomic.Pointer[tierTable] }

type tierTable struct {
	byTopic map[string]string
	version string
}

// Set replaces the table. Call it on every member whenever the source changes.
func (t *Tiers) Set(byTopic map[string]string) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", byTopic)) // fmt sorts the keys
	t.table.Store(&tierTable{byTopic: maps.Clone(byTopic), version: hex.EncodeToString(sum[:6])})
}

func (t *Tiers) current() *tierTable { return cmp.Or(t.table.Load(), &tierTable{version: "empty"}) }

// PolicyVersion lets the leader notice a new table.
func (t *Tiers) PolicyVersion() (version string, complete time.Time, refused error) {
	return t.current().version, time.Time{}, nil
}

// Constraints uses one version of the table throughout.
func (t *Tiers) Constraints(_ context.Context, group *strategy.Table) (strategy.Constraints, error) {
	byTopic := t.current().byTopic
	return strategy.Constraints{Eligible: func(member, partition int) bool {
		tier, reserved := byTopic[group.Name(partition).Topic]
		return !reserved || group.Group.Members[member].Labels["tier"] == tier
	}}, nil
}
