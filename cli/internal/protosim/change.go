package protosim

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Change is a set of simultaneous events in a group. A joining member's Owned
// field is used only if the group is empty.
type Change struct {
	Join  []strategy.Member
	Set   []strategy.Member // new metadata for existing members
	Leave []string          // ids of members that send LeaveGroup
	Crash []string          // ids of members that stop without LeaveGroup
	// Topics replaces the list of topics, unless it is nil.
	Topics []strategy.Topic
}

// check rejects unknown and duplicate members. The callback reports whether an
// id is in the group.
func (c *Change) check(has func(id string) bool) error {
	gone := slices.Concat(c.Leave, c.Crash)
	for _, id := range gone {
		if !has(id) {
			return fmt.Errorf("%w: cannot remove unknown member %q", ErrChange, id)
		}
	}
	for i := range c.Set {
		if id := c.Set[i].ID; !has(id) || slices.Contains(gone, id) {
			return fmt.Errorf("%w: cannot change unknown member %q", ErrChange, id)
		}
	}
	seen := map[string]bool{}
	for i := range c.Join {
		id := c.Join[i].ID
		if seen[id] || has(id) && !slices.Contains(gone, id) {
			return fmt.Errorf("%w: member %q already exists", ErrChange, id)
		}
		seen[id] = true
	}
	return nil
}

// claims reports whether any joining member already owns partitions, which
// means that the change describes a running group.
func (c *Change) claims() bool {
	return slices.ContainsFunc(c.Join, func(m strategy.Member) bool { return len(m.Owned) > 0 })
}

// owners determines one owner per partition from the joining members' Owned
// fields.
func (c *Change) owners(topics []strategy.Topic) (*strategy.Table, error) {
	group := &strategy.Group{Name: groupName, Topics: topics, Members: slices.Clone(c.Join)}
	slices.SortFunc(group.Members, func(a, b strategy.Member) int { return a.Compare(&b) })
	return strategy.Tabulate(group)
}
