package coordinator

import "fmt"

// A Phase indicates whether the machine is the active coordinator.
type Phase uint8

// The phases of a machine.
const (
	Down       Phase = iota // another broker is the coordinator
	CatchingUp              // reading the log
	Ready                   // serving
)

func (p Phase) String() string { return [...]string{"down", "catching up", "ready"}[p] }

// A State is the state of one group.
type State uint8

// The states of a group. Kafka's Dead state is not needed, because a deleted
// group is forgotten at once.
const (
	Empty      State = iota // the group has no members, but may have committed offsets
	Preparing               // waiting until all members have joined or the rebalance times out
	Completing              // JoinGroup responses were sent; waiting for the leader's assignment
	Stable                  // every member has its assignment or can fetch it
)

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return fmt.Sprintf("state %d", uint8(s))
}

var stateNames = [...]string{"empty", "preparing", "completing", "stable"}
