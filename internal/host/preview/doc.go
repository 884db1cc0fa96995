// Package preview plays the members' part in a simulated rebalance. [Hooks]
// runs each member's assignor hooks. [Exchange] carries user data and announced
// moves between rounds, through the encodings and the hand-over code that live
// members and leaders use.
package preview
