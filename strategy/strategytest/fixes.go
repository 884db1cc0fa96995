package strategytest

import (
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// Each of these hints names an option, and the matching flag of "assignctl
// plugin test".
const (
	fixPatience   = "if it is only slow, raise Options.Patience (plugin test: --timeout)"
	fixIneligible = "if that is intended, set Options.Ineligible (plugin test: --ineligible)"
	fixLimit      = "if that is intended, set Options.Limit (plugin test: --limit)"
)

// The advice for problems that their rule's default does not suit.
const (
	fixNew         = "return one from newAssignor"
	fixAnswers     = "have Assign skip odd metadata, or list what it cannot place in Assignment.Unassigned"
	fixConstraints = "have the constraints work for every group"
	fixLabel       = "correct the label's name, or give it to a member of Options.Like"
	fixLikeUnused  = "give Options.Like a topic, and a member that subscribes to it and is eligible"
	fixNeedless    = "assign the partition, or have Constraints rule the member out"
	fixUnexplained = "assign the partition, as no constraint keeps it from a subscriber. " +
		"Or state in Constraints why no member may read it; "
	fixOrder      = "work on Group.Canonical(), or on the table of strategy.Tabulate"
	fixOwnMemory  = "give each Assignment its own maps and slices"
	fixContext    = "check ctx.Err() in the loops of Assign, and return it or wrap it with %w"
	fixSlowAssign = "return from Assign sooner, and once its context is done"
	fixHang       = "let the method return without waiting"
	fixRestart    = "know a member by its InstanceID (member.instance in rules) or by a label, and not by its ID"
	fixIdle       = "unless that is intended, move partitions from their owners to members with fewer, " +
		"round quotas down, and count across topics"
	fixSettle    = "leave in place what members have in Member.Owned, and hand out what was withheld in the next round"
	fixForgotten = "unless that is intended, keep a topic's name apart from the partition's number, and unchanged"

	fixResponse  = "correct the plugin's assignment as the error says"
	fixUnwrap    = "return the same assignor from each call of Unwrap; to change a policy, see strategy.Versioned"
	fixInputs    = "return the names from Inputs without fail"
	fixInputName = "use the constants of package strategy, such as InputMemberRack"
	fixUnit      = "have Unit work for every topic and partition"
	fixSplitUnit = "give all partitions of a unit to one member, also if some of them have an owner and others " +
		"are new; or state the units as Constraints.Together, and use strategy.ChooseWithin or sticky's Within"
	fixBalanceName   = "set Balance.Assignor to the assignor's name"
	fixMissedBalance = "unless that is intended, move partitions until the members are even, or declare another balance"
	fixVersionPanic  = "have PolicyVersion work before the policy has changed"
	fixIncomplete    = "return the zero time from PolicyVersion once the policy's source is complete"
	fixRefused       = "return an error from PolicyVersion only while the latest change is not adopted"

	fixUserDataError = "return nil and no error from UserData if there is nothing to send; " +
		"after an error, the member sends its previous data"
	fixUserDataSize  = "keep UserData within 64 KiB"
	fixOnAssignment  = "have OnAssignment accept empty Received.Partitions and Received.UserData"
	fixForeignData   = "have OnAssignment ignore a Received.UserData that is empty or does not parse"
	fixHookArguments = "change only a copy of the arguments"
	fixSharedState   = "keep a member's memory in its assignor, not in a package variable or a file, " +
		"and return a new assignor from each call of newAssignor"
)

// violationFixes says how to correct each violation that Validate reports.
var violationFixes = map[strategy.Rule]string{
	strategy.RuleMember:       "give Assignment.Members one entry for each of Group.Members, even an empty one",
	strategy.RuleTopic:        "assign only topics in Group.Topics; Member.Topics and Member.Owned may name others",
	strategy.RulePartition:    "assign only partitions from 0 to below Topic.Partitions; Member.Owned may name others",
	strategy.RuleSubscription: "give a member only topics in its Member.Topics",
	strategy.RuleOnce:         "list each partition once, in Assignment.Members or in Assignment.Unassigned",
	strategy.RuleComplete: "assign the partition, or list it in Assignment.Unassigned if it is to stay unread; " +
		"put strategy.Cooperative around a wrapper that rebuilds a cooperative result",
	strategy.RuleReason: "list only unassigned partitions in Assignment.Unassigned, each with the Unassigned.Reason " +
		"that applies; ReasonWithheld needs a Protocol method that returns ProtocolCooperative",
	strategy.RuleConstraint: "make Assign agree with Constraints; a wrapper that changes them must state its own; " +
		"to have a function keep them, use strategy.ChooseWithin in Go, " +
		"or subclass assignkit_plugin.Chooser in Python and define choose instead of assign",
	strategy.RuleOrder: "sort each list in Assignment.Members by topic and partition, and leave out empty topics",
	strategy.RuleOwned: "wrap the whole assignor in strategy.Cooperative, and give it no Protocol method of its own; " +
		"or list the partition in Assignment.Unassigned with ReasonWithheld until its owner has revoked it",
}

const (
	fixStatelessFunction = "keep no state in the function, and use no map order, clock or random numbers"
	fixSlowFunction      = "make the function cheaper, as it runs several times for each partition"
	fixNil               = "the function has returned nil, as Choice.Owner is for a new partition; "
)

// functionFixes replaces the rules' advice for the function of
// [strategy.Choose].
var functionFixes = map[string]string{
	"answers":       "have the function return one of Choice.Members, or nil, for every Choice",
	"deterministic": fixStatelessFunction,
	"input":         "change neither the members nor Choice.Group; the function may only sort or filter Choice.Members",
	"state":         fixStatelessFunction,
	"concurrent":    fixStatelessFunction,
	"cooperative": "have the function return Choice.Owner where no other member is better, and keep no state in it; " +
		"if a wrapper overrides its choices, make them in the function instead",
	"userdata": "have the function ignore a Member.UserData that does not parse",
}

// isFunction reports whether the assignor calls the function of
// [strategy.Choose].
func (c *checker) isFunction() (is bool) {
	// Other rules report a panic in Unwrap.
	_ = guard(func() error {
		is = describe.Trait(c.shared, func(t call.Traits) bool { return t.CallsFunction }).CallsFunction
		return nil
	})
	return is
}

// adviceOf returns a rule's default advice, in the terms of a function if the
// assignor has one.
func (c *checker) adviceOf(rule, general string) string {
	if fix, ok := functionFixes[rule]; ok && c.isFunction() {
		return fix
	}
	return general
}
