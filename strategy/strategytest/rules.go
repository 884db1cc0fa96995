package strategytest

// A rule is one that every assignor must keep. What check finds it notes with fault and faultAt; where an assignor fails to answer at
// all, only the rule "answers" says so.
type rule struct {
	name        string
	explanation string
	fix         string // for faults that have no fix of their own
	check       func(c *checker)
}

var rules = []rule{{
	name:        "name",
	explanation: "Name and the rebalance protocol must be the same at all times and for every assignor made: members agree on the name, and it implies the protocol.",
	fix:         "return constants from Name and Protocol, and a new assignor from each call of newAssignor",
	check:       checkName,
}, {
	name:        "answers",
	explanation: "Assign must answer for every group: a member that sends odd metadata must not stop the others from being assigned.",
	fix:         "have Assign skip odd metadata, or list what it cannot place in Assignment.Unassigned",
	check:       checkAnswers,
}, {
	name:        "valid",
	explanation: "An answer must be complete and valid by strategy.Validate: hosts refuse any other.",
	fix:         "check the assignment with strategy.Validate",
	check:       checkValid,
}, {
	name:        "reasons",
	explanation: "A partition that somebody could read must not be left to nobody for a reason that the assignor is not known for.",
	check:       checkReasons,
}, {
	name:        "deterministic",
	explanation: "The same group must have the same answer, in whatever order it is told: each generation may have another leader, and nothing may move for that.",
	fix:         "work on Group.Canonical(), and use no map order, clock or random numbers",
	check:       checkDeterministic,
}, {
	name:        "input",
	explanation: "Assign must not change the group, nor write behind the end of its lists: the host goes on using it.",
	fix:         "change only a copy, from Group.Clone",
	check:       checkInput,
}, {
	name:        "state",
	explanation: "An answer must depend on the group alone, not on calls before, and must not change after it was given.",
	fix:         "keep no state in the assignor, and give each Assignment its own maps and slices",
	check:       checkState,
}, {
	name:        "concurrent",
	explanation: "Assign must give the same answers when it is called from several goroutines at once: one process may lead several groups.",
	fix:         "keep the working data of Assign in local variables, or guard it with a mutex",
	check:       checkConcurrent,
}, {
	name:        "context",
	explanation: "When its context ends, Assign must return soon, with the context's error or an answer that is valid all the same: the rebalance goes on without it.",
	fix:         "check ctx.Err() in Assign, and return it or wrap it with %w",
	check:       checkContext,
}, {
	name:        "cooperative",
	explanation: "A cooperative assignor must hand out nothing that another member still owns, and once members have done as they are told it must settle.",
	fix:         "leave in place what members have in Member.Owned, and hand out what was withheld in the next round",
	check:       checkCooperative,
}, {
	name:        "userdata",
	explanation: "User data may be missing or come from another program; whatever it is, it must not stop the assignment.",
	fix: "ignore a Member.UserData that does not parse; " +
		"keep UserData within 64 KiB, and let neither it nor OnAssignment panic or change its arguments",
	check: checkUserData,
}, {
	name:        "explained",
	explanation: "An explanation must agree with the answer that it is about: whoever reads it at night acts on it.",
	fix:         "make the Explanation from Explain agree with the Assignment, or remove the Explain method",
	check:       checkExplained,
}}
