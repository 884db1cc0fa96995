package strategytest

import "github.com/assignkit/assignkit/internal/host/diagnose"

// A rule is a requirement for every assignor. Its check function records
// violations with [checker.fault] and [checker.faultAt]. If Assign always fails
// for a group, the rule named "answers" reports the failure.
type rule struct {
	name        string
	explanation string
	fix         string // the default advice for fixing a violation
	check       func(c *checker)
}

var rules = []rule{{
	name: "name",
	explanation: "The name and the rebalance protocol must be the same for every instance and never change: members " +
		"agree on an assignor by its name, which implies the protocol.",
	fix:   "return constants from Name and Protocol, and a new assignor from each call of newAssignor",
	check: checkName,
}, {
	name:        "answers",
	explanation: "Every group must get an assignment: after an error or a panic, a fallback assigns instead.",
	fix:         fixAnswers,
	check:       checkAnswers,
}, {
	name: "valid",
	explanation: "An assignment must be complete, pass strategy.Validate, and keep the assignor's own constraints " +
		"and units.",
	check: checkValid,
}, {
	name: "reasons",
	explanation: "A partition with a subscriber may stay unassigned only if the test options allow that, and the " +
		"assignor's constraints or function admit no member.",
	check: checkReasons,
}, {
	name: "deterministic",
	explanation: "The same group must get the same assignment, whatever its order: a change of leader must not move " +
		"partitions.",
	fix:   "keep no state between calls, and use no map order, clock or random numbers",
	check: checkDeterministic,
}, {
	name:        "input",
	explanation: "Assign must not modify the group or append to its slices in place: the caller keeps using it.",
	fix:         "change only a copy, from Group.Clone",
	check:       checkInput,
}, {
	name: "state",
	explanation: "An assignment must depend only on the group, not on earlier calls, and must not change after it " +
		"is returned.",
	fix:   "keep no state in the assignor",
	check: checkState,
}, {
	name: "concurrent",
	explanation: "Assign must return the same assignments when several goroutines call it at once: one process may " +
		"lead several groups.",
	fix:   "keep the working data of Assign in local variables, or guard it with a mutex",
	check: checkConcurrent,
}, {
	name: "context",
	explanation: "When its context is done, Assign must return soon, with the context's error or a valid " +
		"assignment: the rebalance does not wait for it.",
	fix:   fixContext,
	check: checkContext,
}, {
	name: "cooperative",
	explanation: "A cooperative assignor must not assign a partition that another member still owns, and its " +
		"assignment must become stable once members apply it.",
	fix:   fixSettle,
	check: checkCooperative,
}, {
	name:        "userdata",
	explanation: "Each member must keep and send its own user data, and cope with missing or foreign data.",
	fix:         "ignore a Member.UserData that does not parse",
	check:       checkUserData,
}, {
	name:        "explained",
	explanation: "An explanation must match the assignment that it explains: operators act on it.",
	fix:         "make the Explanation from Explain agree with the Assignment, or remove the Explain method",
	check:       checkExplained,
}, {
	name:        "signals",
	explanation: "An assignor must declare the signals that it reads: a live group measures no others.",
	fix:         diagnose.DeclareAdvice,
	check:       checkSignals,
}, {
	name:        "units",
	explanation: "A partition's unit must depend only on the group: each round of a rebalance asks for it again.",
	fix:         "keep no state in Unit, and use no map order, clock or random numbers",
	check:       checkUnits,
}, {
	name:        "balance",
	explanation: "A declared balance must fit every group that gets an assignment: previews judge by it.",
	fix: "have Balance work for every group, with a weight for each partition and a capacity for each member, " +
		"or with nil",
	check: checkBalance,
}, {
	name:        "version",
	explanation: "Equal policies must have equal versions: a leader takes any other version for an edit.",
	fix:         "derive the version from the policy alone, as with a hash of its text",
	check:       checkVersion,
}, {
	name:        "restart",
	explanation: "A static member must get the same partitions after a restart, although Kafka gives it a new id.",
	fix:         fixRestart,
	check:       checkRestart,
}, {
	name: "history",
	explanation: "Every rebalance must get a valid assignment, the same from any leader, while members join, stop " +
		"and crash, and topics change.",
	fix:   "keep no state in the assignor, and expect that a member or topic in user data may be gone",
	check: checkHistory,
}, {
	// This rule is last, because a plugin that misses the deadline is killed.
	name:        "scale",
	explanation: "A group that grows must get a valid assignment, also with hundreds of members.",
	fix:         fixAnswers,
	check:       checkScale,
}}
