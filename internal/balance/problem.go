package balance

import (
	"errors"
	"fmt"
	"math"
)

// None is the owner of a partition that nobody owns.
const None = -1

// A Problem describes subscriptions and current owners. Topics, members and
// racks are numbered from 0. Solve only reads it.
type Problem struct {
	// Partitions is the number of partitions of each topic.
	Partitions []int32
	// Members is the number of members.
	Members int
	// Capacity holds each member's capacity, which must be below 1<<20. If it
	// is nil, every capacity is 1. A member with capacity 0 is draining.
	Capacity []int32
	// The subscribers of topic t are Subscribers[Start[t]:Start[t+1]], strictly
	// ascending. If Start is nil, every member subscribes to every topic.
	Start       []int32
	Subscribers []int32
	// Owner holds the current owner of partition p of topic t at index
	// Base(t)+p. If it is nil, nothing is owned. An owner that is out of range
	// or does not subscribe to the topic counts as None.
	Owner []int32
	// MemberRack holds each member's rack, or a negative value if the rack is
	// unknown. If MemberRack is nil, racks are ignored.
	MemberRack []int32
	// The racks of partition i are PartitionRacks[RackStart[i]:RackStart[i+1]].
	// An empty list means that they are unknown.
	RackStart, PartitionRacks []int32
	// Host holds each member's host. A negative value means unknown, and the
	// member then counts as alone on its host. If Host is nil, hosts are
	// ignored.
	Host []int32

	memory *memory // scratch space; set only on the copy that the borrow method returns
}

// Base returns the index in Owner of the first partition of topic t.
func (p *Problem) Base(t int) int {
	base := 0
	for _, n := range p.Partitions[:t] {
		base += int(n)
	}
	return base
}

// Degree returns the number of members that subscribe to a topic.
func (p *Problem) Degree(topic int) int32 {
	if p.Start == nil {
		return int32(p.Members)
	}
	return p.Start[topic+1] - p.Start[topic]
}

// OwnerOf returns the previous owner of partition i, or None if that owner is
// not a member.
func (p *Problem) OwnerOf(i int32) int32 {
	if p.Owner == nil || p.Owner[i] < 0 || int(p.Owner[i]) >= p.Members {
		return None
	}
	return p.Owner[i]
}

// CapacityOf returns a member's capacity, or 1 if the member is draining.
// Draining members compete only with each other, as equals.
func (p *Problem) CapacityOf(member int) int32 {
	if p.Capacity == nil {
		return 1
	}
	return max(1, p.Capacity[member])
}

// Options limit what Solve may do.
type Options struct {
	// Tolerance is the number of partitions by which a member's load may lie
	// outside its optimal range, if that saves moves.
	Tolerance int32
	// Budget limits the work, in units of about a nanosecond. Zero selects
	// DefaultBudget, and a negative value means no limit.
	Budget int64
	// Locality gives rack locality priority over minimizing moves. It cannot be
	// combined with Problem.Host.
	Locality bool
	// LocalityMoves limits the moves that Locality adds. Zero means no limit,
	// and a negative value allows no such move. With a positive limit, Locality
	// adds no moves while any partition needs an owner, as in the second round
	// of a cooperative rebalance.
	LocalityMoves int32
}

// Result is an assignment.
type Result struct {
	// Owner holds each partition's new owner, or None if no member subscribes
	// to the topic.
	Owner []int32
	// Loads is the number of partitions of each member.
	Loads []int32
	// Voluntary counts the partitions that an owner lost although it subscribes
	// to their topic.
	Voluntary int64
	// Placed counts the partitions that have an owner now and had none before.
	Placed int64
	// Localized lists, ascending, the partitions that leave their owner only
	// because of Options.Locality.
	Localized []int32
	// Stopped is the stage at which the budget ran out, or Complete.
	Stopped Stage
	// Proven reports whether rack locality and topic spread are known to be
	// optimal too. Large groups use heuristics for these objectives, so Proven
	// is usually false for them even if Stopped is Complete.
	Proven bool
}

// Optimal holds the loads and the number of moves of an optimal assignment.
type Optimal struct {
	Loads     []int32
	Voluntary int64
	Stopped   Stage
	// Unproven is true if fewer moves might even out the hosts too; see
	// "Exactness" in the package comment.
	Unproven bool
}

// errProblem is wrapped by every error about a malformed problem.
var errProblem = errors.New("balance: malformed problem")

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errProblem, fmt.Sprintf(format, args...))
}

// total is the number of partitions.
func (p *Problem) total() int {
	return p.Base(len(p.Partitions))
}

// Validate returns an error if p is malformed. Solve makes the same checks.
func (p *Problem) Validate() error {
	return p.validate(Options{})
}

// validate checks every index that the solver relies on.
func (p *Problem) validate(options Options) error {
	if options.Tolerance < 0 {
		return malformed("tolerance %d is negative", options.Tolerance)
	}
	if options.Locality && p.Host != nil {
		return malformed("locality with hosts")
	}

	// Nodes, partitions and arcs are numbered with int32. The limits here leave
	// room for sums of those numbers.
	if p.Members < 0 || p.Members > math.MaxInt32/8 || len(p.Partitions) > math.MaxInt32/8 {
		return malformed("%d members and %d topics", p.Members, len(p.Partitions))
	}
	var total int64
	for t, n := range p.Partitions {
		if n < 0 {
			return malformed("topic %d has %d partitions", t, n)
		}
		total += int64(n)
	}
	if total > math.MaxInt32/2 {
		return malformed("%d partitions", total)
	}

	if p.Owner != nil && int64(len(p.Owner)) != total {
		return malformed("%d owners of %d partitions", len(p.Owner), total)
	}
	if err := p.validateMembers(); err != nil {
		return err
	}
	if p.MemberRack != nil && p.RackStart != nil {
		if int64(len(p.RackStart)) != total+1 {
			return malformed("%d rack offsets of %d partitions", len(p.RackStart), total)
		}
		if err := ascending("rack", p.RackStart, len(p.PartitionRacks)); err != nil {
			return err
		}
	}

	return p.validateSubscribers()
}

// validateMembers checks the lists that have one entry per member.
func (p *Problem) validateMembers() error {
	for _, list := range []struct {
		name  string
		given []int32
	}{{"capacities", p.Capacity}, {"racks", p.MemberRack}, {"hosts", p.Host}} {
		if list.given != nil && len(list.given) != p.Members {
			return malformed("%d %s of %d members", len(list.given), list.name, p.Members)
		}
	}

	for m, c := range p.Capacity {
		if c < 0 || c >= 1<<20 {
			return malformed("member %d has capacity %d", m, c)
		}
	}
	return nil
}

// validateSubscribers checks that each topic's subscribers exist and are
// strictly ascending.
func (p *Problem) validateSubscribers() error {
	if p.Start == nil {
		return nil
	}

	if len(p.Start) != len(p.Partitions)+1 {
		return malformed("%d subscription offsets of %d topics", len(p.Start), len(p.Partitions))
	}
	if len(p.Subscribers) > math.MaxInt32/2 {
		return malformed("%d subscriptions", len(p.Subscribers))
	}
	if err := ascending("subscription", p.Start, len(p.Subscribers)); err != nil {
		return err
	}

	for t := range p.Partitions {
		last := int32(-1)
		for _, member := range p.Subscribers[p.Start[t]:p.Start[t+1]] {
			if member <= last || int(member) >= p.Members {
				return malformed("topic %d: subscriber %d after %d, %d members", t, member, last, p.Members)
			}
			last = member
		}
	}
	return nil
}

// ascending checks that the offsets start at 0 or above, never fall and end
// within the list.
func ascending(what string, offsets []int32, length int) error {
	last := int32(0)
	for i, offset := range offsets {
		if offset < last || int(offset) > length {
			return malformed("%s offset %d is %d after %d, list of %d", what, i, offset, last, length)
		}
		last = offset
	}
	return nil
}

// subscribers returns the subscribers of topic t. The second argument must be
// the result of everyone(p).
func (p *Problem) subscribers(t int32, all []int32) []int32 {
	if p.Start == nil {
		return all
	}
	return p.Subscribers[p.Start[t]:p.Start[t+1]]
}

// numbers returns the integers from 0 to n-1.
func (m *memory) numbers(n int) []int32 {
	list := m.int32s(n)
	for i := range list {
		list[i] = int32(i)
	}
	return list
}

// UpTo returns the integers from 0 to n-1.
func UpTo[T int | int32](n int) []T {
	list := make([]T, n)
	for i := range list {
		list[i] = T(i)
	}
	return list
}
