package adapter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// maxNamed is how many unassigned partitions a warning names.
const maxNamed = 5

// unassigned describes the partitions that stay without an owner.
type unassigned struct {
	count   int
	names   string
	reasons map[strategy.Reason]int
	unknown string // the inputs whose absence may be the cause
}

func (r *Result) unassigned() unassigned {
	u := unassigned{reasons: map[strategy.Reason]int{}}
	var names []string
	for _, p := range r.Assignment.Unassigned {
		if p.Reason == strategy.ReasonWithheld {
			continue
		}
		u.reasons[p.Reason]++
		if u.count++; u.count <= maxNamed {
			names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
		}
	}
	if u.names = strings.Join(names, ", "); u.count > maxNamed {
		u.names += fmt.Sprintf(" and %d more", u.count-maxNamed)
	}
	if u.reasons[strategy.ReasonIneligible] > 0 {
		u.unknown = unknownInputs(r.Group)
	}
	return u
}

// unknownInputs names what eligibility often depends on and g lacks entirely.
// Other clients send these only if they are configured to.
func unknownInputs(g *strategy.Group) string {
	var list []string
	if !slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return len(m.Labels) > 0 }) {
		list = append(list, "no member sent labels")
	}
	if !slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return m.Rack != "" }) {
		list = append(list, "no member sent a rack")
	}
	if !slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return len(t.Racks) > 0 }) {
		list = append(list, "the leader knows no racks of partitions")
	}
	return strings.Join(list, ", ")
}

// log reports all but failures, which the FallbackAssignor has logged.
func (r *Result) log() {
	log := r.host.Logger().With("group", r.Group.Name, "generation", r.Group.Generation, "assignor", r.host.name)
	if len(r.signals) > 0 {
		log.Warn("the assignor uses signals, which this leader does not measure", "signals", r.signals)
	}
	if u := r.unassigned(); u.count > 0 {
		args := []any{"count", u.count, "partitions", u.names, "reasons", u.reasons}
		if u.unknown != "" {
			args = append(args, "hint", u.unknown)
		}
		log.Warn("the assignor left partitions without an owner", args...)
	}
	if !r.host.opts.Minimal {
		log.Info("assigned the group", "members", len(r.Group.Members), "fallbacks", len(r.Failures), "took", r.Took)
	}
}

// Warning returns the warnings that [Host.Assign] logged as one line, or "".
func (r *Result) Warning() string {
	var list []string
	for _, f := range r.Failures {
		list = append(list,
			fmt.Sprintf("assignor %s failed (%s: %v), so %s was tried", f.Assignor, f.Cause, f.Err, f.Next))
	}
	if len(r.signals) > 0 {
		list = append(list, "this leader does not measure the signals "+strings.Join(r.signals, ", "))
	}
	if u := r.unassigned(); u.count > 0 {
		var reasons []string
		for _, reason := range strategy.Reasons() {
			if n := u.reasons[reason]; n > 0 {
				reasons = append(reasons, fmt.Sprintf("%d %s", n, reason))
			}
		}
		list = append(list, fmt.Sprintf("partitions without an owner (%s): %s", strings.Join(reasons, ", "), u.names))
		if u.unknown != "" {
			list = append(list, u.unknown)
		}
	}
	return strings.Join(list, "; ")
}
