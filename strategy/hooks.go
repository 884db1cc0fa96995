package strategy

// UserDataProvider is an optional interface for an [Assignor] that sends its
// own data with each join. The leader's assignor reads the data from
// [Member.UserData]. By default, a member sends none.
//
// The consumer waits 2 s for UserData. Packages saramawrap and franzbalancer
// wait 5 s by default. Data that arrives later starts no rebalance. The
// consumer also asks for a copy after an assignment, and sends that copy in a
// move's second round. While a slow call runs, [Notifier.OnAssignment] waits
// its turn, and the latest 16 calls of the two methods are kept.
type UserDataProvider interface {
	// UserData returns the data for the member's next join. It is called before
	// each rebalance, and the consumer also calls it after each assignment. For
	// one member, calls never overlap with each other or with
	// [Notifier.OnAssignment]. topics is the member's sorted subscription, and
	// must not be modified or retained.
	//
	// A join waits only briefly for UserData, and an error is logged. In both
	// cases the member sends the latest data that it got, which may predate its
	// last assignment. If it has never got any, it joins without user data.
	UserData(topics []string) ([]byte, error)
}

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
