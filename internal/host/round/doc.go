// Package round computes a leader's assignment for one round of a rebalance.
// Live hosts, previews and dry runs all use it.
//
// # Terms
//
//   - A chain is an assignor with its fallbacks. If all of them fail, a
//     built-in last resort assigns. A decision's Failures are those of the
//     assignors that were tried before the one that decided.
//   - The policy is the part of a chain that can be edited, such as a rules
//     file. In ask.go, the word means a [handover.Policy] instead.
//   - A unit is a set of partitions that must have one owner, as for a stream
//     join.
//   - Constraints say which members are eligible for a partition, and how many
//     partitions each member may have.
//   - A partition's destination is its owner once the moves are complete.
//   - A moving partition is withheld from its next owner until its present
//     owner has revoked it.
//   - Hints in the assignments' user data announce a move, so that the next
//     owner expects the partition and can prepare.
//   - A move may be postponed until the next owner is ready.
//   - A revision is that of a member's application. Members report it in a
//     deploy; see package succession.
package round
