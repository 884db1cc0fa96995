package protosim

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Change is what happens to a group at one moment. What is said of members is as in [strategy.Member], but for claims, which are what the
// members have.
type Change struct {
	Join  []strategy.Member
	Set   []strategy.Member // members that say something else of themselves from now on, by id
	Leave []string          // ids of members that say farewell
	Crash []string          // ids of members that are gone without a word
	// Topics are all topics from now on; nil: as before.
	Topics []strategy.Topic
}

// check says whether a change can be, for a group that has some members.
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

// claims says whether members join that own something: those of a group that is running already.
func (c *Change) claims() bool {
	return slices.ContainsFunc(c.Join, func(m strategy.Member) bool { return len(m.Owned) > 0 })
}

// owners judges these claims.
func (c *Change) owners(topics []strategy.Topic) (*strategy.Table, error) {
	group := &strategy.Group{Name: groupName, Topics: topics, Members: slices.Clone(c.Join)}
	slices.SortFunc(group.Members, func(a, b strategy.Member) int { return a.Compare(&b) })
	return strategy.Tabulate(group)
}
