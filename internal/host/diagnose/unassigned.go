package diagnose

import (
	"fmt"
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

// UnassignedOf summarizes the partitions that an assignment of g leaves without
// an owner, except withheld and intended ones. The hint names only the given
// suspects.
func UnassignedOf(g *strategy.Group, a *strategy.Assignment, suspects Suspects) Unassigned {
	u := Unassigned{Reasons: map[strategy.Reason]int{}}
	for _, p := range a.Unassigned {
		if p.Reason != strategy.ReasonWithheld && !p.Intended {
			u.Partitions = append(u.Partitions, strategy.TopicPartition{Topic: p.Topic, Partition: p.Partition})
			u.Reasons[p.Reason]++
		}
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
	for _, reason := range strategy.Reasons() {
		if n := u.Reasons[reason]; n > 0 {
			reasons = append(reasons, fmt.Sprintf("%d %s", n, reason))
		}
	}

	text := fmt.Sprintf("partitions without an owner (%s): %s", strings.Join(reasons, ", "), u.names())
	if u.Hint != "" {
		text += "; " + u.Hint
	}
	return text
}
