package strategy

import "time"

// Versioned is an optional interface for an [Assignor] whose policy can change
// while it is in use, such as one that reads a table. The [Constrainer] in an
// option such as sticky's Within may implement it too.
//
// Each member asks for the version twice a second. When the leader sees a new
// one, it calls Assign on the present group, and rebalances if a partition
// would move. It starts no rebalance if that call fails, or if it would leave
// an owned partition unread. Any other rebalance uses the latest policy all the
// same, so check an edit before you adopt it.
//
// The client that runs an assignor follows every Versioned among the assignor's
// wrappers and fallbacks. A wrapper therefore reports only its own version.
// Inside a plugin, an edit starts no rebalance, and the plugin warns of that.
type Versioned interface {
	// PolicyVersion names the policy that Assign would use now, for example by
	// a short hash. Equal policies must have equal names on all members.
	// Clients show a hash in place of a name that is not 1 to 64 printable
	// ASCII characters.
	//
	// Until the time complete, the policy's source may be half written, so the
	// client waits. The zero time means that the source is complete. A non-nil
	// refused says why a later change was not adopted; the client logs and
	// reports that.
	//
	// PolicyVersion may be called concurrently with Assign. It must not block,
	// so load the policy in the background.
	PolicyVersion() (version string, complete time.Time, refused error)
}
