// Package rejoin names the causes for which a member joins its group again.
// It is apart from package membership so that programs which use another
// client's group protocol do not link our state machines.
package rejoin

// A Cause is a category of reasons, usable as a metric label.
type Cause string

// The causes. [Asked] applies to a request that names no other cause.
const (
	FirstJoin       Cause = "first_join"
	GroupRebalances Cause = "group" // another member joined, left or requested a rebalance
	FollowUp        Cause = "follow_up"
	Announced       Cause = "announced"
	FollowUpMissing Cause = "follow_up_missing"
	Interrupted     Cause = "interrupted"
	TopicsChanged   Cause = "topics"
	Subscribed      Cause = "subscription"
	LeaderRestarted Cause = "leader_restarted"
	Draining        Cause = "drain"
	MemberChanged   Cause = "description"
	ShuttingDown    Cause = "leaving"
	SessionExpired  Cause = "session_expired"
	UnknownMember   Cause = "unknown_member"
	OtherGeneration Cause = "other_generation"
	SignalsChanged  Cause = "signals"
	Asked           Cause = "other"

	Preparing     Cause = "preparation"
	PolicyChanged Cause = "policy"
)

// Causes lists all causes.
var Causes = []Cause{
	FirstJoin, GroupRebalances, FollowUp, Announced, FollowUpMissing, Interrupted, TopicsChanged, Subscribed,
	LeaderRestarted, Draining, MemberChanged, ShuttingDown, SessionExpired, UnknownMember, OtherGeneration,
	SignalsChanged, Preparing, PolicyChanged, Asked,
}
