package weighted

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// None is the owner of a partition that nobody owns.
const None = balance.None

// MaxWeight is the exclusive bound on a problem's total weight. Below it,
// float64 represents every integer exactly.
const MaxWeight = int64(1) << 53

// A Problem extends [balance.Problem] with weights and constraints. Solve only
// reads it. Per-partition slices are indexed like Owner.
type Problem struct {
	// Problem holds topics, members, capacities, subscriptions and owners. Its
	// racks and hosts apply only when Solve delegates to package balance.
	balance.Problem
	// Weight holds each partition's non-negative weight. The sum must be below
	// MaxWeight. If Weight is nil or all zero, every partition weighs 1.
	Weight []int64
	// Eligible holds one bit set per partition, each Words() elements long.
	// Subscriber m may get the partition if bit m%64 of word m/64 is set.
	// Surplus bits are ignored. If Eligible is nil, every subscriber is
	// eligible.
	Eligible []uint64
	// Together holds an optional key per partition. Partitions with the same
	// non-negative key go to the same member.
	Together []int32
	// Limit is the most partitions that a member may get. Zero means no limit.
	Limit int32
	// Limits, if not nil, replaces Limit with one value per member. Here zero
	// means that the member gets no partitions.
	Limits []int32
	// Prefer is an optional matrix of preference scores with one column per
	// member. Scores lie within ±MaxScore, and higher is better. PreferClass
	// holds the row number for each partition. If PreferClass is nil, the topic
	// number selects the row.
	Prefer      []int32
	PreferClass []int32
	// Spread optionally divides each topic for Options.PerTopic: partitions with
	// the same number are spread evenly. NaN means that the number is not
	// known, and such a partition moves only if it must.
	Spread []float64

	leaving []bool // see SetLeaving
}

// SetLeaving tells apart two kinds of member whose Capacity is 0. Those whose
// configured capacity is 0 too are leaving. The others are standbys, which take
// the partitions of leaving members. Call it after setting Capacity.
func (p *Problem) SetLeaving(configured []int32) {
	leaving := make([]bool, p.Members)
	standbys := false
	for m, capacity := range configured {
		leaving[m] = capacity == 0
		standbys = standbys || capacity > 0 && p.Capacity != nil && p.Capacity[m] == 0
	}

	// The distinction matters only if the group has both kinds.
	if !standbys || !slices.Contains(leaving, true) {
		leaving = nil
	}
	p.leaving = leaving
}

func (p *Problem) isLeaving(m int32) bool { return p.leaving != nil && p.leaving[m] }

// MaxScore is the largest score that Prefer may have.
const MaxScore = 1 << 20

// Words is how many words a row of Eligible has.
func (p *Problem) Words() int { return (p.Members + 63) / 64 }

// Options control how readily Solve moves partitions and how much work it does.
// The zero value selects the default Tolerance, Gain and Noise.
type Options struct {
	// Strict balances as well as possible, regardless of moves. It disables
	// Tolerance, Gain and Noise.
	Strict bool
	// Tolerance is how far a member may exceed its target load without losing
	// partitions, in thousandths. Zero selects DefaultTolerance, and a negative
	// value disables it.
	Tolerance int32
	// Gain is the smallest improvement worth a move, in thousandths of the
	// target. Both a member's excess and the drop in its load must exceed it.
	// Zero selects DefaultGain, or none for equal weights under a limit. A negative
	// value disables it.
	Gain int32
	// Noise is the independent measurement error of each weight, in
	// thousandths. An excess or gain within the combined error is ignored. Zero
	// selects DefaultNoise, or no noise if all weights are equal. A negative
	// value disables it.
	Noise int32
	// MaxMoves and MaxWeight limit the number and total weight of moves that
	// are not forced. Zero means no limit, and a negative value allows no such
	// move.
	MaxMoves  int32
	MaxWeight int64
	// Budget limits the work, in steps of about a nanosecond. Counting steps
	// makes the solver stop at the same point on every machine. Zero selects
	// DefaultBudget, and a negative value means no limit.
	Budget int64
	// Even holds the options used when Solve delegates to package balance.
	// Setting Even.Locality makes Solve always delegate. Problem.Eligible is
	// then still allowed, but unequal weights and all other constraints are
	// errors.
	Even balance.Options
	// Tolerant applies Tolerance also where Solve delegates to package balance:
	// if all loads are within it, only forced moves are made.
	Tolerant bool
	// PerTopic delegates to package pertopic. It allows the same constraints as
	// Even.Locality.
	PerTopic bool
	// NoRepack skips repacking, for a caller that calls [Repack] itself.
	NoRepack bool
	// Trim assigns a part of an item that fits nowhere as a whole; see
	// [solveTrimmed]. The result then treats the rest as ineligible.
	Trim bool
}

// These are the defaults for Options. DefaultBudget is in steps, and the other
// values are in thousandths.
const (
	DefaultTolerance = 20
	DefaultGain      = 50
	DefaultNoise     = 200
	DefaultBudget    = 400_000_000
)

// Result is an assignment.
type Result struct {
	// Owner of each partition, or None.
	Owner []int32
	// Unassigned lists the partitions left without an owner, ascending.
	Unassigned []Unassigned
	// Loads holds each member's total weight, and Counts holds its number of
	// partitions.
	Loads  []int64
	Counts []int32
	// Targets is the load that each member would have if partitions were
	// divisible. It is nil if Solve delegated to package balance.
	Targets []float64
	// Moves lists the partitions whose owner changed, ascending. Partitions
	// left without an owner are in Unassigned instead.
	Moves []Move
	// Voluntary and VoluntaryWeight sum up the moves that are not forced.
	Voluntary       int64
	VoluntaryWeight int64
	// Split lists the Together keys for which no single member was eligible for
	// all partitions. Those partitions were assigned separately. The keys are
	// ordered by their first partition.
	Split []int32
	// Stopped names the stage at which the budget ran out, or is empty.
	Stopped string
}

// Unassigned is a partition without owner.
type Unassigned struct {
	Partition int32
	Lack      Lack
}

// Lack is the reason why a partition is unassigned.
type Lack uint8

// The reasons for an unassigned partition.
const (
	Ineligible Lack = iota + 1 // no member is eligible
	Full                       // every eligible member is at its limit
)

func (l Lack) String() string {
	switch l {
	case Ineligible:
		return "ineligible"
	case Full:
		return "limit"
	}
	return "unknown"
}

// Move describes a partition whose owner changed.
type Move struct {
	Partition int32
	From, To  int32 // From is None if no current member owned the partition
	// Forced means that the partition could not stay. Its owner was missing,
	// ineligible, draining or over the limit, its Together key went to another
	// member, or it made room for a partition that fitted nowhere else.
	Forced bool
	Reason Reason
	// Step is the sequence number of the decision. The moves of one swap or
	// chain share it.
	Step int32
	// Member is the member that the step helped: the overloaded member for Shed
	// and its variants, and the underloaded member for Pulled. For most other
	// reasons it is the new owner.
	Member int32
	// Giver is the member that had the partition just before the step. It
	// differs from From if the partition moved more than once. It is None if
	// Reason is Placed.
	Giver int32
	// GiverLoad and ToLoad hold the two members' loads before and after the
	// step.
	GiverLoad, ToLoad [2]int64
}

// Reason is the objective that decided a move.
type Reason uint8

// The reasons for a move.
const (
	Placed    Reason = iota + 1 // the partition had no owner that could keep it
	Joined                      // the partition joined others with the same Together key
	Made                        // the move made room for a partition that fitted nowhere else
	Shed                        // Move.Member was overloaded
	Swapped                     // Move.Member was overloaded, and got a lighter item in return
	Chained                     // Move.Member was overloaded, and the receiver passed another item on
	Divided                     // Move.Member was overloaded, and two members' items were redistributed
	Pulled                      // Move.Member was underloaded
	Returned                    // the move was part of a swap that returned an item to Member
	Evened                      // package balance evened out the partition counts
	Localized                   // package balance improved rack locality
)

var reasons = [...]string{
	"unknown", "placed", "joined", "made room", "shed", "swapped", "chained", "divided", "pulled", "returned", "evened",
	"localized",
}

func (r Reason) String() string {
	if int(r) >= len(reasons) {
		r = 0
	}
	return reasons[r]
}

// errProblem is wrapped by this package's own validation errors.
var errProblem = errors.New("weighted: malformed problem")

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errProblem, fmt.Sprintf(format, args...))
}

// validate checks every index and sum that the solver relies on.
func (p *Problem) validate() error {
	if err := p.Validate(); err != nil {
		return err
	}

	if p.Limit < 0 {
		return malformed("limit %d is negative", p.Limit)
	}
	if p.Limits != nil && len(p.Limits) != p.Members {
		return malformed("%d limits of %d members", len(p.Limits), p.Members)
	}
	for m, limit := range p.Limits {
		if limit < 0 {
			return malformed("member %d has limit %d", m, limit)
		}
	}

	total := p.Base(len(p.Partitions))
	if p.Together != nil && len(p.Together) != total {
		return malformed("%d keys of %d partitions", len(p.Together), total)
	}
	if p.Eligible != nil && len(p.Eligible) != total*p.Words() {
		return malformed("%d words of eligibility, %d partitions of %d", len(p.Eligible), total, p.Words())
	}

	if err := p.validateWeights(total); err != nil {
		return err
	}
	return p.validatePreference(total)
}

func (p *Problem) validateWeights(total int) error {
	if p.Weight == nil {
		return nil
	}
	if len(p.Weight) != total {
		return malformed("%d weights of %d partitions", len(p.Weight), total)
	}

	sum := int64(0)
	for i, weight := range p.Weight {
		// Subtracting from the bound cannot overflow, as adding to sum could.
		if weight < 0 || weight >= MaxWeight-sum {
			return malformed("partition %d weighs %d after %d in sum", i, weight, sum)
		}
		sum += weight
	}
	return nil
}

func (p *Problem) validatePreference(total int) error {
	if p.Prefer == nil {
		return nil
	}

	// Prefer needs a row for each topic, or for each class up to the highest.
	classes := len(p.Partitions)
	if p.PreferClass != nil {
		if len(p.PreferClass) != total {
			return malformed("%d classes of preference of %d partitions", len(p.PreferClass), total)
		}
		classes = 0
		for i, class := range p.PreferClass {
			if class < 0 || class >= math.MaxInt32/8 {
				return malformed("partition %d is of class %d of preference", i, class)
			}
			classes = max(classes, int(class)+1)
		}
	}

	if len(p.Prefer) < classes*p.Members {
		return malformed("%d scores, %d classes of %d members", len(p.Prefer), classes, p.Members)
	}
	for i, score := range p.Prefer {
		if score < -MaxScore || score > MaxScore {
			return malformed("score %d is %d", i, score)
		}
	}
	return nil
}

func (p *Problem) weight(i int32) int64 {
	if p.Weight == nil {
		return 1
	}
	return p.Weight[i]
}

// withoutZeroWeights returns p, or a copy with nil Weight if all weights are 0.
func (p *Problem) withoutZeroWeights() *Problem {
	if len(p.Weight) == 0 || p.Weight[0] != 0 || !p.uniform() {
		return p
	}

	unweighted := *p
	unweighted.Weight = nil
	return &unweighted
}

// limits returns each member's partition limit, and whether any limit is set.
func (p *Problem) limits() (list []int32, limited bool) {
	if p.Limits != nil {
		return p.Limits, true
	}

	each := cmp.Or(p.Limit, math.MaxInt32)
	return slices.Repeat([]int32{each}, p.Members), each < math.MaxInt32
}

// shares returns the members' capacities, with 0 for members whose partition
// limit is 0. A nil result means that every capacity is 1.
func (p *Problem) shares() []int32 {
	if !slices.Contains(p.Limits, 0) {
		return p.Capacity
	}

	list := slices.Clone(p.Capacity)
	if list == nil {
		list = slices.Repeat([]int32{1}, p.Members)
	}
	for m, limit := range p.Limits {
		if limit == 0 {
			list[m] = 0
		}
	}
	return list
}

// uniform reports whether all partitions weigh the same.
func (p *Problem) uniform() bool {
	return !slices.ContainsFunc(p.Weight, func(w int64) bool { return w != p.Weight[0] })
}
