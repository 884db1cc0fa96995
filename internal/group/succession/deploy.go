package succession

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A deploy is a group in which members start or stop. Members and partitions
// are numbered as in its table.
type deploy struct {
	table    *strategy.Table
	members  []strategy.Member
	rollouts []protocol.Rollout
	size     int                      // see [SizeOf]
	ages     map[string]time.Duration // of each revision's oldest member
	proven   map[string]bool          // by revision
	within   strategy.Constraints
	order    []int // the members to choose from, those with the least patience first

	holds    [][]int      // each member's partitions once the moves under way are complete
	released map[int]bool // partitions that their owners are giving up

	successor    map[int]int // by predecessor; only the pairs of this round
	replacements []int       // successors, and those that replace a member that has gone
	waits        []protocol.Role
}

// deploy returns nil if revisions make no difference to the round.
func (r Planner) deploy() *deploy {
	changes := func(m strategy.Member) bool {
		return m.Draining || r.Rollouts[m.ID].Patience > 0 || r.Rollouts[m.ID].Health.AsksToHandBack()
	}
	if len(r.Rollouts) == 0 || !slices.ContainsFunc(r.Group.Members, changes) {
		return nil
	}

	t, err := strategy.Tabulate(r.Group)
	if err != nil {
		return nil // the assignor reports the invalid group
	}
	within, err := r.Constraints(t)
	if err != nil {
		return nil
	}

	d := &deploy{table: t, members: t.Group.Members, within: within, size: int(reportedSize(r.Rollouts))}
	d.ages = revisionAges(r.Group.Members, r.Rollouts)
	d.proven = provenRevisions(r.Rollouts)
	for m := range d.members {
		d.rollouts = append(d.rollouts, r.Rollouts[d.members[m].ID])
		d.order = append(d.order, m)
	}
	byPatience := func(a, b int) int { return cmp.Compare(d.rollouts[a].Patience, d.rollouts[b].Patience) }
	slices.SortStableFunc(d.order, byPatience)
	return d
}

// revisionAges returns the age of each revision's oldest member. Members
// without a revision are the oldest.
func revisionAges(members []strategy.Member, rollouts map[string]protocol.Rollout) map[string]time.Duration {
	ages := map[string]time.Duration{}
	for i := range members {
		r := rollouts[members[i].ID]
		if r.Revision == "" {
			r.Age = math.MaxInt64
		}
		ages[r.Revision] = max(ages[r.Revision], r.Age)
	}
	return ages
}

func (d *deploy) findHolders() {
	d.released = map[int]bool{}
	for m := range d.members {
		for _, i := range d.numbers(d.members[m].Releasing) {
			d.released[i] = true
		}
	}

	holder := slices.Clone(d.table.Keepers())
	for m := range d.members {
		for _, i := range d.numbers(d.members[m].Expecting) {
			if !d.members[m].Draining && (holder[i] < 0 || d.released[i]) {
				holder[i] = int32(m)
			}
		}
	}

	d.holds = make([][]int, len(d.members))
	for i, m := range holder {
		if m >= 0 {
			d.holds[m] = append(d.holds[m], i)
		}
	}
}

// view returns the assignor's input. With keep, members that wait for a
// successor are shown as staying.
func (d *deploy) view(keep bool) *strategy.Group {
	g := d.table.Group.Clone()
	for from, to := range d.successor {
		var inherited []strategy.TopicPartition
		for _, i := range d.holds[to] {
			inherited = append(inherited, d.table.Name(i))
		}
		g.Members[from].Releasing = g.Members[from].Owned
		g.Members[to].Expecting = strategy.ByTopic(inherited)
	}

	for m, role := range d.waits {
		switch {
		case role == protocol.RoleAwaitsPredecessor:
			g.Members[m].Draining = true
		case role == protocol.RoleAwaitsSuccessor && keep:
			g.Members[m].Draining = false
			g.Members[m].Expecting = nil
		}
	}
	return g
}

// number returns a partition's number in the table, or -1.
func (d *deploy) number(name string, partition int32) int {
	return handover.PartitionNumber(d.table, strategy.TopicPartition{Topic: name, Partition: partition})
}

func (d *deploy) numbers(list []strategy.TopicPartitions) (numbers []int) {
	for _, tp := range list {
		for _, p := range tp.Partitions {
			if i := d.number(tp.Topic, p); i >= 0 {
				numbers = append(numbers, i)
			}
		}
	}
	return numbers
}

// NewcomerPatience returns how long a new member waits for a predecessor, from
// its first assignment on.
func NewcomerPatience(closeTimeout time.Duration) time.Duration { return closeTimeout }

// StoppingPatience returns how long a stopping member waits for a successor:
// the first third of its shutdown. The next third is for the hand-over.
func StoppingPatience(closeTimeout time.Duration) time.Duration { return closeTimeout / 3 }

// SizeOf returns how many members have partitions once an assignment's moves
// are complete. Members on trial do not count, as they only replace others
// early: a group with several revisions grows no larger than its largest one.
func SizeOf(a *strategy.Assignment, rollouts map[string]protocol.Rollout) int32 {
	working := map[string]bool{}
	for id, list := range a.Members {
		if len(list) > 0 {
			working[id] = true
		}
	}
	for _, u := range a.Unassigned {
		if u.For != "" {
			working[u.For] = true
		}
	}

	size := min(int32(len(working)), reportedSize(rollouts))
	byRevision := map[string]int32{}
	for id := range working {
		revision := rollouts[id].Revision
		byRevision[revision]++
		size = max(size, byRevision[revision])
	}
	return size
}

// reportedSize returns the largest size that a member remembers.
func reportedSize(rollouts map[string]protocol.Rollout) (size int32) {
	for _, r := range rollouts {
		size = max(size, r.Size)
	}
	return size
}

// A RecentSize remembers a group's size for a while after the group has shrunk.
// A member that joins in that time is a late replacement, and must not wait.
type RecentSize struct {
	last, peak int32
	until      time.Duration // when the peak is forgotten
}

// Note records the size of an assignment. A larger one is remembered for keep.
func (r *RecentSize) Note(now, keep time.Duration, size int32) {
	if size < r.last {
		r.peak = r.At(now)
		r.until = now + keep
	}
	r.last = size
}

// At returns the largest recent size.
func (r *RecentSize) At(now time.Duration) int32 {
	if now < r.until {
		return max(r.peak, r.last)
	}
	return r.last
}
