package consumertest

// A rule is a requirement on callbacks. calls.go checks how calls end, host.go
// checks commits, and judge.go checks state.
type rule struct {
	name        string
	explanation string
}

// The rules' names, in the order in which faults are reported.
const (
	rulePanics    = "panics"
	ruleReturns   = "returns"
	ruleContext   = "context"
	ruleErrors    = "errors"
	ruleGone      = "gone"
	ruleStays     = "stays"
	ruleOutside   = "outside"
	ruleLost      = "lost"
	ruleCommits   = "commits"
	ruleState     = "state"
	ruleArguments = "arguments"
)

var rules = []rule{{
	rulePanics, "Callbacks and handlers must return normally. A panic or runtime.Goexit counts as a failure, " +
		"and runtime.Goexit in a handler ends Run.",
}, {
	ruleReturns, "A callback must return before its deadline, " +
		"and must not wait for anything that depends on its return. A late callback blocks the group and " +
		"gets the member removed.",
}, {
	ruleContext, "A callback must return promptly when its context ends, because the next callback is waiting for it.",
}, {
	ruleErrors, "Callbacks and handlers must succeed under normal conditions. No records are " +
		"delivered after OnAssign fails.",
}, {
	ruleGone, "OnRevoke, OnLost and OnDiscard must drop the partition's state. Another member takes over, " +
		"so the state would be stale if the partition returned.",
}, {
	ruleStays, "A callback must not drop the state of other partitions. Added and Removed list only the changes, " +
		"and Current is the full assignment.",
}, {
	ruleOutside, "The application must not keep state, set a start offset or commit for a partition " +
		"that the member does not own. Only a prepared partition may have state already.",
}, {
	ruleLost, "OnLost must not commit, or fail because a commit was rejected. Another member may " +
		"already own the partition.",
}, {
	ruleCommits, "Commit the offset of the next record to handle. A higher offset loses records, " +
		"and one below the group's committed offset repeats them.",
}, {
	ruleState, "A partition's saved state must match the offset at which it resumes. Save state " +
		"exactly up to the committed offset, or save the offset with the state and start there in OnAssign.",
}, {
	ruleArguments, "Slices and maps in a callback's argument may be kept but must not be modified.",
}}
