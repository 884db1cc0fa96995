package checkup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// A Kind classifies a problem that the check found.
type Kind string

// The kinds of findings.
const (
	Stuck       Kind = "stuck"       // a rebalance does not end
	Unowned     Kind = "unowned"     // subscribed partitions have no owner
	Stalled     Kind = "stalled"     // a member's committed offsets do not advance although it has lag
	Uncommitted Kind = "uncommitted" // records arrive, but a member has not committed any offset for their partitions
	Behind      Kind = "behind"      // lag grows although commits advance
	Missing     Kind = "missing"     // no subscribed topic exists
	Assignor    Kind = "assignor"    // the group is not on an expected assignor
	Unstable    Kind = "unstable"    // the group rebalances often
	Empty       Kind = "empty"       // the group has lag, no members and no commits
	Unbalanced  Kind = "unbalanced"  // partition counts could be more even
)

// Kinds lists all kinds, the worst first.
var Kinds = []Kind{Stuck, Unowned, Stalled, Uncommitted, Behind, Missing, Assignor, Unstable, Empty, Unbalanced}

// A Finding is one problem of a group, in its JSON form.
type Finding struct {
	Group      string             `json:"group"`
	Kind       Kind               `json:"kind"`
	Message    string             `json:"message"`
	Member     string             `json:"member,omitempty"`
	Partitions map[string][]int32 `json:"partitions,omitempty"`
	Lag        int64              `json:"lag"`            // lag of Partitions if set, or of the whole group
	Rate       float64            `json:"rate,omitempty"` // growth of lag, in records a second
	// what the problem affects: partition, member, members or group
	Scope      string `json:"scope,omitempty"`
	Moves      int    `json:"moves,omitempty"`
	Rebalances int    `json:"rebalances,omitempty"`
	Command    string `json:"command"`       // a command that shows details; the caller of Run sets it
	Fix        string `json:"fix,omitempty"` // a suggested fix; the caller of Run sets it

	Reassignable bool `json:"-"` // [live.Reassign] may fix the problem
}

// add adds a group to the report. The group does not count as checked if it is
// unreadable, or if its lag is inconclusive and it has no other findings.
func (r *Report) add(w *watched, o *Options) {
	if w.gone() {
		r.Checked--
		return
	}
	before := len(r.Findings)
	err := w.unexamined()
	r.addFindings(w, o)
	switch doubt, serious := w.doubt(o.Ignore); {
	case serious && err == nil && len(r.Findings) == before:
		err = errors.New("undecided: " + doubt)
	case doubt != "":
		r.addDoubt("group " + w.last.Name + ": " + doubt)
	}
	if err != nil {
		r.Checked--
		r.Failed = append(r.Failed, live.Result{Name: w.last.Name, Err: err})
	}
}

func (r *Report) addFindings(observed *watched, options *Options) {
	// Prefer a poll from outside a rebalance, when the assignment is complete.
	group := cmp.Or(observed.settled, observed.last)
	assignors := options.Assignors
	minDuration := cmp.Or(options.Watch, DefaultWatch) / 2 // shorter stalls and rebalances are not reported
	if options.Relabel != nil {
		group.Relabel(options.Relabel)
	}

	_, lag := group.Lags()
	found := func(finding Finding, format string, args ...any) {
		finding.Group = group.Name
		finding.Message = fmt.Sprintf(format, args...)
		if finding.Partitions == nil {
			finding.Lag = lag
		}
		if !slices.Contains(options.Ignore, string(finding.Kind)) {
			r.Findings = append(r.Findings, finding)
		}
	}

	for _, remark := range group.Remarks {
		r.Notes = append(r.Notes, fmt.Sprintf("group %s: %s", group.Name, remark))
	}
	for _, remark := range group.Unknowns {
		r.Doubts = append(r.Doubts, fmt.Sprintf("group %s: %s", group.Name, remark))
	}
	r.noteDeploy(group)

	if len(assignors) > 0 && len(group.Members) > 0 && group.Protocol != "" &&
		!slices.Contains(assignors, group.Protocol) {
		hint := ""
		if group.Type == live.Consumer {
			hint = "; one member that names an assignor outvotes all that name none"
		}
		found(Finding{Kind: Assignor}, "uses the assignor %s, not %s%s",
			group.Protocol, strings.Join(assignors, " or "), hint)
	}

	// Prefer the history's count, because polls can miss a rebalance.
	switch {
	case observed.activity.Churn() >= MaxChurn:
		found(Finding{Kind: Unstable, Rebalances: observed.activity.Rebalances},
			"rebalanced %d times in the last 10 minutes", observed.activity.Rebalances)
	case observed.churn() >= MaxChurn:
		found(Finding{Kind: Unstable, Rebalances: observed.rebalances}, "rebalanced at least %d times in %s",
			observed.rebalances, seconds(observed.polled.Sub(observed.began)))
	}
	if moving := observed.polled.Sub(observed.movingSince); observed.last.Moving() && moving >= minDuration {
		found(Finding{Kind: Stuck}, "still rebalancing after %s (%s, %s)",
			seconds(moving), observed.last.State, words.Count(len(observed.last.Members), "member"))
		return
	}

	// The remaining findings need an assignment from outside a rebalance.
	switch free := group.Unconsumed(); {
	case observed.settled == nil:
		return
	case len(group.Members) == 0:
		if observed.standalone {
			observed.reportLag(minDuration, found)
		} else if lag > 0 {
			found(about(Empty, group, free), "no members, so %s without an owner; lag %d",
				words.Count(strategy.Count(free), "partition"), lag)
		}
		return
	case len(free) > 0:
		f := about(Unowned, group, free)
		f.Reassignable = group.Type == live.Consumer
		found(f, "%s without an owner: %s",
			words.Count(strategy.Count(free), "partition"), listed(free))
	}

	if names := observed.missingTopics(); names != nil {
		found(Finding{Kind: Missing}, "no subscribed topic exists: %s", strings.Join(names, ", "))
	}
	observed.reportLag(minDuration, found)
	if !slices.Contains(options.Ignore, string(Unbalanced)) {
		r.addBalance(group, found)
	}
}

func (r *Report) noteDeploy(g *live.Group) {
	facts := g.Deploy.Sentences(2)
	if n := len(g.Revisions()); n > 1 {
		facts = slices.Insert(facts, 0, fmt.Sprintf("members have %d revisions", n))
	}
	if len(facts) > 0 {
		r.Notes = append(r.Notes, "group "+g.Name+": a deploy is under way: "+strings.Join(facts, "; "))
	}
}

// addBalance reports uneven partition counts. They are a finding only if the
// group's strategy is known to balance them.
func (r *Report) addBalance(g *live.Group, found func(Finding, string, ...any)) {
	if g.BalancesLoad() {
		return
	}
	b, err := g.Balance()
	switch {
	case err != nil:
		r.addDoubt("balance was not checked: " + err.Error())
	case b.Even || b.Moves == 0:
	case !judge.ByCounts(g.Protocol):
		r.Notes = append(r.Notes, fmt.Sprintf("group %s: members have %s; %s",
			g.Name, formatLoads(b), judge.NotByCounts(g.Protocol)))
	default:
		found(Finding{Kind: Unbalanced, Moves: b.Moves},
			"members have %s under %s; %s would make it %s each",
			formatLoads(b), g.Protocol, words.Count(b.Moves, "move"),
			strings.Join(slices.Compact([]string{output.Number(b.BestMin), output.Number(b.BestMax)}), " to "))
	}
}

// formatLoads returns the range of the members' loads, with its unit.
func formatLoads(b *live.Balance) string {
	text := output.Number(b.Min) + " to " + output.Number(b.Max) + " partitions"
	if b.HasCapacities {
		text += " per unit of capacity"
	}
	return text
}

// seconds rounds a duration for a message.
func seconds(d time.Duration) time.Duration { return max(d.Round(time.Second), time.Second) }

// about returns a finding about some partitions of a group.
func about(kind Kind, g *live.Group, partitions []strategy.TopicPartitions) Finding {
	f := Finding{Kind: kind, Partitions: partitionlist.ToMap(partitions)}
	for i := range g.Topics {
		for _, p := range f.Partitions[g.Topics[i].Name] {
			f.Lag += max(0, g.Topics[i].Lag(int(p)))
		}
	}
	return f
}

// listed formats a list of partitions. If the list would not fit on one line,
// it returns their count instead.
func listed(partitions []strategy.TopicPartitions) string {
	if text := output.Partitions("", partitions); len(text) <= 80 {
		return text
	}
	return words.Count(strategy.Count(partitions), "partition") + " of " + words.Count(len(partitions), "topic")
}

// sort puts the worst group first, and keeps the findings of a group together.
func (r *Report) sort() {
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(slices.Index(Kinds, a.Kind), slices.Index(Kinds, b.Kind)),
			cmp.Compare(b.Rebalances, a.Rebalances), cmp.Compare(b.Moves, a.Moves), cmp.Compare(b.Lag, a.Lag))
	})
	rank := map[string]int{}
	for i, f := range slices.Backward(r.Findings) {
		rank[f.Group] = i
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(rank[a.Group], rank[b.Group]) })
}
