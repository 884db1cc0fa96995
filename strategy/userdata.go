package strategy

// UserDataProvider is an optional interface for an [Assignor] that sends its
// own data with each join. The leader's assignor reads the data from
// [Member.UserData]. By default, a member sends none.
//
// The consumer waits 2 s for UserData. Data that arrives later starts no
// rebalance. The copy that it gets after an assignment is sent in a move's
// second round. While a slow call runs, [Notifier.OnAssignment] waits its turn,
// and the latest 16 calls of the two methods are kept.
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
