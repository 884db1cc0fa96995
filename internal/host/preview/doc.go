// Package preview plays the members' part in a simulated rebalance. [Hooks]
// runs each member's assignor hooks. [Exchange] carries user data and announced
// moves between rounds, through the encodings and the hand-over code that live
// members and leaders use.
//
// # Terms
//
//   - A scenario is the user's description of a simulated group. Its members
//     may be recorded from a live group, with the user data that they sent.
//   - A state is the group at one step of a simulation.
//   - Hints are fields of the assignments' user data, in which the leader
//     announces moves.
//   - A probe runs the assignor on variants of a group, to see which inputs
//     change its result.
//   - A doubt is a remark in a preview's report, which says that the result may
//     not hold in a live group.
package preview
