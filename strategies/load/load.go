package load

import (
	"context"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategies/internal/loadplan"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Assignor is the load assignor. It is stateless and safe for concurrent use.
// Without load measurements, it assigns as [sticky.Assignor] does. With
// measurements, it takes these steps:
//
//  1. Partitions without an owner, and those of draining members, go to the
//     least utilised subscribers.
//  2. A member without partitions gets its share of the work. If capacities
//     differ, so does a member that has much less than its share.
//  3. A member that stays behind gives up partitions, if others have room.
//     So does a busy member whose records wait, to one with fewer partitions.
//
// Step 3 is left out if step 1 placed a partition. Steps 2 and 3 are left out
// in a follow-up round, which only completes the moves of the previous one.
//
// Under bursty traffic, a partition's measured work is partly chance. As long as
// step 3 has left the partition counts even, sticky then does steps 1 and 2,
// unless the next rebalance would change its assignment.
//
// A partition that moves goes to a replica's rack if a member there has room.
// Racks never cause a move.
//
// With this assignor, the consumer's Signals.Interval and HeartbeatInterval
// both default to 1 s, and Signals.HoldDown to 3 s. The assignor must keep
// proposing moves for HoldDown before each further rebalance. That wait grows
// with each rebalance. The other values are fixed:
//
//   - A member's backlog is the seconds that it needs for the records that
//     wait.
//   - Its burst is the largest backlog that it has cleared without help in the
//     last two to four minutes.
//   - Its window is 15 times the burst, from 8 s to two minutes. A backlog is
//     lasting if records have waited throughout the window. The assignor reacts
//     only to a lasting backlog.
//   - Its load is its utilisation, plus the work that would clear the lasting
//     backlog in 30 s. A member that stays behind is relieved only above 90 %.
//   - In one rebalance, a member takes one partition from others, or several
//     that add up to 15 % of its capacity.
//
// The gauge of members needed uses these states of a group:
//
//   - Behind: a member's backlog is lasting and has reached 2 s, or it has
//     reached 30 s. Or the members' backlogs are 2 s on average.
//   - Failing: a member has one failed call for ten records. Or a call is stuck
//     for 5 s, or fetches fail. Or records have waited 15 s for an idle member,
//     as paused ones do.
//   - Slowed down: most members are 1.5 times slower than they were.
//   - Added members help: doubling the group raises its throughput by a third
//     within a minute. If it does not, the gauge tries a quarter more members
//     after ten minutes.
//
// Retries count as handler time, but pauses and waits between retries do not.
// What is timed depends on the delivery:
//
//   - Run, RunBatches and Workers: the handler's calls. Time after
//     Message.Defer does not count.
//   - Poll: the time until the next Poll or Processed, divided among the
//     partitions.
//   - saramagroup: from putting a record into Messages until all records there
//     are marked.
//
// A Sarama handler that marks every nth record is timed on those. Stats and the
// status page flag an unmeasured partition. If none of its records can be
// timed, the metrics omit its share and the member's utilisation. Package
// consumer/internal/meter describes the method.
//
// A partition or member without a report gets the typical values of the others.
// A slow read of the reports, as on a leader that is short of CPU, still
// counts. It fails after 10 s, or after Signals.Timeout if that is longer.
//
// A report's offset is the log's end, so lag monitors see a report group that
// is at most 20 s behind. That group expires after offsets.retention.minutes.
// If it is deleted, assignctl shows wrong figures for 20 s.
type Assignor struct {
	// Within, if not nil, states constraints that every step keeps. It may be a
	// [strategy.ConstraintsFunc], or an assignor such as a rules file.
	Within strategy.Constrainer
}

func (a Assignor) sticky() sticky.Assignor { return sticky.Assignor{Within: a.Within} }

func init() {
	strategy.Register("load", strategy.Definition{
		Summary: "moves partitions off members that cannot keep up, by measured load; without measurements, as sticky",
		New:     func(strategy.Spec) (strategy.Assignor, error) { return Assignor{}, nil },
	})
}

// Name returns the protocol name, "load".
func (Assignor) Name() string { return "load" }

// Signals returns the load signals that the assignor uses, and those of Within.
func (a Assignor) Signals() []string {
	return append(loadplan.Signals(), a.sticky().Signals()...)
}

// Inputs returns the inputs that Within reads; see [strategy.InputUser].
func (a Assignor) Inputs() []string { return a.sticky().Inputs() }

// ConstrainedBy returns Within; see [strategy.ConstrainerOf].
func (a Assignor) ConstrainedBy() strategy.Constrainer { return a.Within }

// Balance returns the measured work and speeds, if there are any; see
// [strategy.Balancer].
func (a Assignor) Balance(_ context.Context, t *strategy.Table) (strategy.Balance, error) {
	return loadplan.Balance(a.Name(), t), nil
}

// Assign returns an assignment by the steps listed at [Assignor].
func (a Assignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	answer, err := loadplan.Assign(ctx, a.sticky(), g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	err = call.MarkIntended(ctx, a.Within, g, answer.Unassigned)
	return answer, err
}

// Explain says which of the steps listed at [Assignor] placed a partition. It
// computes the assignment again.
func (a Assignor) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	return loadplan.Explain(ctx, a.Name(), a.sticky(), g, answer, of)
}
