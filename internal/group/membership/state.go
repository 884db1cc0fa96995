package membership

import "fmt"

// A State is the member's position in the group protocol. Callbacks and commits
// proceed independently of it.
type State uint8

// The states of a member.
const (
	Down          State = iota // not started
	Discovering                // finding the coordinator, without a generation
	Revoking                   // revoking partitions before a join
	Joining                    // has sent, or is about to repeat, a JoinGroup
	Assigning                  // leads the new generation, and waits for its assignor
	Syncing                    // waits for the assignment
	Stable                     // has an assignment and sends heartbeats
	Rediscovering              // finding the coordinator again, and keeping its partitions
	Leaving                    // revoking all partitions, then leaving the group
	Ended                      // shut down; ignores all inputs
)

var stateNames = [...]string{"down", "discovering", "revoking", "joining", "assigning", "syncing", "stable", "rediscovering", "leaving", "ended"}

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return fmt.Sprintf("state %d", uint8(s))
}
