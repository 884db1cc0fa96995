package membership

// A Reason describes why a member rejoins. The zero value means no reason.
type Reason struct {
	Cause Cause
	Text  string // sent to the coordinator, and logged
}

// A Cause is a category of reasons, usable as a metric label.
type Cause string

// The causes. A [Rejoin] has the cause [Asked] unless it names another.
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

// The reasons for the rounds that follow another round or precede leaving.
var (
	followUpReason     = Reason{FollowUp, "second round: reassigning the revoked partitions"}
	announcedReason    = Reason{Announced, "second round: carrying out the announced moves"}
	noFollowUpReason   = Reason{FollowUpMissing, "the expected second round did not start"}
	interruptedReason  = Reason{Interrupted, "the previous rebalance was interrupted"}
	lastHandOverReason = Reason{ShuttingDown, "handing over partitions before leaving"}
)

// wording returns the text that tells the coordinator of a reason.
func (c *Config) wording(r Reason) string {
	if c.Reword == nil {
		return r.Text
	}
	return c.Reword(r)
}
