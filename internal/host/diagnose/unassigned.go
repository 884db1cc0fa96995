package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// UnassignedMessage is the log message for an [Unassigned].
const UnassignedMessage = "the assignor left partitions without an owner"

// Unassigned summarizes the partitions that no member reads until a later
// rebalance. It excludes partitions that are only waiting for the second round
// of a cooperative rebalance, and those that the policy means to leave unread.
type Unassigned struct {
	Partitions []strategy.TopicPartition // sorted
	Reasons    map[strategy.Reason]int
	// Hint names the assignor's failure, and the inputs that it declares and
	// lacks. They need not be the cause.
	Hint string
}

// Unintended returns the partitions that an assignment leaves without an owner,
// except those that await a second round or are meant to stay unread.
func Unintended(a *strategy.Assignment) []strategy.Unassigned {
	return slices.DeleteFunc(slices.Clone(a.Unassigned), func(u strategy.Unassigned) bool {
		return u.Intended || u.Reason == strategy.ReasonWithheld
	})
}

// UnassignedOf summarizes the [Unintended] partitions of an assignment of g. The
// hint names only the given suspects.
func UnassignedOf(g *strategy.Group, a *strategy.Assignment, suspects Suspects) Unassigned {
	u := Unassigned{Reasons: map[strategy.Reason]int{}}
	for _, p := range Unintended(a) {
		u.Partitions = append(u.Partitions, strategy.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		u.Reasons[p.Reason]++
	}
	slices.SortFunc(u.Partitions, strategy.TopicPartition.Compare)

	// A failure or a missing input can explain only why no member is eligible.
	if u.Reasons[strategy.ReasonIneligible] > 0 {
		u.Hint = suspects.hint(g)
	}
	return u
}

// names lists the first few partitions.
func (u Unassigned) names() string {
	const most = 5
	var names []string
	for i, p := range u.Partitions {
		if i == most {
			return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(u.Partitions)-most)
		}
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	return strings.Join(names, ", ")
}

// LogArgs returns the attributes for [UnassignedMessage].
func (u Unassigned) LogArgs() []any {
	args := []any{"count", len(u.Partitions), "partitions", u.names(), "reasons", u.Reasons}
	if u.Hint != "" {
		args = append(args, "hint", u.Hint)
	}
	return args
}

// Warning returns the summary as one line, or "" if it has no partitions.
func (u Unassigned) Warning() string {
	if len(u.Partitions) == 0 {
		return ""
	}

	var reasons []string
	for _, reason := range slices.Sorted(maps.Keys(u.Reasons)) {
		reasons = append(reasons, fmt.Sprintf("%d %s", u.Reasons[reason], reason))
	}

	text := fmt.Sprintf("partitions without an owner (%s): %s", strings.Join(reasons, ", "), u.names())
	if u.Hint != "" {
		text += "; " + u.Hint
	}
	return text
}

// lastResort is the [strategy.Failure.Next] after all assignors have failed.
const lastResort = "last resort"

// Suspects are the facts that [Unassigned.Hint] may name. The zero value has
// none.
type Suspects struct {
	failure *strategy.Failure
	inputs  []string
}

// SuspectsOf returns the inputs that an assignor declares. To name any other
// would be a guess. One that reads a single label counts as reading labels.
func SuspectsOf(a strategy.Assignor) Suspects {
	names := strategy.InputsOf(a)
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, labelPrefix) }) {
		names = append(names, strategy.InputLabels)
	}
	return Suspects{inputs: names}
}

// After adds the first of a round's failures, if all assignors have failed and
// the built-in last resort has assigned. That gives no partition a new owner
// unless the failed assignor can state its constraints.
func (s Suspects) After(failures []strategy.Failure) Suspects {
	if len(failures) == 0 || failures[len(failures)-1].Next != lastResort {
		return s
	}

	s.failure = &failures[0]
	return s
}

// hint names the assignor's failure, and the inputs that it reads and g lacks.
// It returns "" if there are none.
func (s Suspects) hint(g *strategy.Group) string {
	var hints []string
	if s.failure != nil {
		// A warning has one line, and the whole error is logged already.
		cause, _, _ := strings.Cut(fmt.Sprint(s.failure.Err), "\n")
		hints = append(hints, fmt.Sprintf("assignor %s failed (%s)", s.failure.Assignor, cause))
	}

	for _, missing := range []struct{ input, text string }{
		{strategy.InputLabels, "it reads labels and no member has any"},
		{strategy.InputMemberRack, "it reads members' racks and no member has one"},
		{strategy.InputRacks, "it reads partitions' racks and none are known"},
	} {
		if slices.Contains(s.inputs, missing.input) && !Has(g, missing.input) {
			hints = append(hints, missing.text)
		}
	}
	return strings.Join(hints, ", ")
}
