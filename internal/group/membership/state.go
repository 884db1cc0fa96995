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
	Joining                    // sending or retrying JoinGroup
	Assigning                  // running the assignor as the group's leader
	Syncing                    // waiting for the SyncGroup response
	Stable                     // holding an assignment and sending heartbeats
	Rediscovering              // finding the coordinator again, and keeping its partitions
	Leaving                    // revoking all partitions, then leaving the group
	Ended                      // shut down; ignores all inputs
)

var stateNames = [...]string{
	"down", "discovering", "revoking", "joining", "assigning", "syncing",
	"stable", "rediscovering", "leaving", "ended",
}

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return fmt.Sprintf("state %d", uint8(s))
}
