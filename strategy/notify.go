package strategy

// Received is the assignment that one member received in one generation.
type Received struct {
	Group      string
	Generation int32
	Member     string
	Partitions []TopicPartitions // the member's full assignment, sorted
	UserData   []byte            // data from the leader's assignor for this member
}

// Notifier is an optional interface for an [Assignor] that needs to be notified
// of each assignment.
type Notifier interface {
	// OnAssignment is called on each member after it receives an assignment,
	// before any application callback. Calls for one member never overlap. It
	// must not block, and must not modify or retain r.
	OnAssignment(r Received)
}
