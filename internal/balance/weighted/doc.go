// Package weighted assigns partitions that have different weights, such as lag
// or bytes per second. It also supports per-partition eligibility, partitions
// that stay together, partition limits, preferences and bounds on moves.
//
// If all items weigh the same and there are no preferences, Solve delegates to
// the exact solver in package balance (exact.go). It uses that result unless it
// exceeds a member's limit or a bound on moves. The general problem is NP-hard,
// so for the rest this package uses local search, with no bound on the distance
// from the optimum. TestBrute measures that distance on small groups, and the
// benchmarks compare large groups with a lower bound.
//
// # Terms
//
//   - An item is a partition, or a set of partitions that must stay together.
//   - An item's home is its previous owner, if that member may keep it.
//   - A class is a set of members that are eligible for the same item.
//   - A member's load is its items' total weight. Its ratio is load/capacity.
//   - A member's target is the load that it would have if items were divisible.
//     Its goal is the target plus the tolerance.
//
// # Guarantees
//
//   - A member gets only partitions that it is eligible for, up to its limit.
//   - Partitions with the same Together key go to one member. If no member is
//     eligible for all of them, [Result.Split] reports the key. With
//     [Options.Trim], some of them may stay unassigned so that the rest fit.
//   - A draining member (capacity 0) gets only items that fit nowhere else.
//   - [Result.Unassigned] explains every partition without an owner. No such
//     item fits along with the assigned ones, however they are arranged, unless
//     [Result.Stopped] is set. So if all items fit, all are assigned. Without
//     Together keys, as many partitions are assigned as the limits allow.
//   - No item that its home can keep is left unassigned to make room for
//     another.
//   - MaxMoves and MaxWeight bound all moves that are not forced. Moves that
//     make room are forced.
//   - The result depends only on the problem and the options.
//
// To keep results deterministic, floating-point products are wrapped in
// float64(...). The conversion prevents fused multiply-add, which only some
// processors use and which rounds differently. Keep those conversions.
//
// # Objectives
//
// Local search first lowers the members' load/capacity ratios, starting with
// the highest. It then minimizes the weight that moves. [Problem.Prefer] decides
// where unowned items go and breaks ties, but never causes a move. Partitions
// with weight 0 stay where they are. Give them a small weight if they should be
// balanced.
//
// In strict mode, members shed load as long as that lowers the highest ratio.
//
// Tolerant mode is for measured weights, which vary between rebalances. A
// member gives up load only if both its overload and the improvement exceed a
// threshold. The threshold is [Options.Gain] plus 3.5 standard deviations of
// the measurement noise. Noise alone therefore rarely moves anything. Solving a
// result again, as the second round of a cooperative rebalance does, usually
// changes nothing. Unlike package balance, this package does not guarantee
// that.
//
// # Algorithm
//
//  1. Compute the targets by water-filling, one class at a time (targets.go).
//  2. Leave items at home, within the limits. Give each other item, heaviest
//     first, to the member with the lowest resulting ratio (place.go). This is
//     Graham's longest-processing-time rule. If all eligible members are full,
//     make room along an augmenting path (search.go).
//  3. Rebalance the items just placed, which adds no moves (rebalancePlaced).
//  4. Relieve overloaded members (shed.go). Each step is a move, a swap, a
//     chain of moves, or a new division of two members' items (improve.go,
//     chain.go). In tolerant mode, members far below their targets then take
//     items from others (pull.go).
//  5. Undo the moves that proved unnecessary (revert.go). Steps 4 and 5 repeat
//     a few times, or until nothing changes.
//  6. Repack if items are still unassigned (repack.go). For each one that may
//     fit (space.go), search the arrangements of the others (packing.go). If
//     that adds any, minimize the moves, and repeat steps 3 to 5.
//
// If a draining member's item ends up unassigned while others took room on such
// members, Solve starts over and gives those members their own items first.
//
// A journal records every step, so that a series of steps can be undone if it
// gains too little. Each [Move] names the step that decided it.
//
// # Budget
//
// Work is counted in steps, never in time, and placing items is not counted. If
// the budget runs out, Solve returns the assignment so far and sets
// [Result.Stopped]. A cancelled context is an error instead, because a result
// that depended on timing could not be reproduced. Package balance ignores the
// context and observes only its own budget.
//
// Repacking has a fixed budget of its own, which is enough for small groups. If
// it gives up on an item, Result.Stopped is [StageRepacking], unless an earlier
// stage has stopped.
package weighted
