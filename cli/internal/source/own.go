package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/cli/internal/clientassign"
	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// An OwnStrategy describes the model of the strategy that a live or imported group
// uses. It is the JSON field "own_strategy".
type OwnStrategy struct {
	Spec string `json:"-"` // the model's specification
	// MayBeSticky says that the strategy is a guess, and that sticky would leave
	// the present assignment as it is, too.
	MayBeSticky bool `json:"-"`

	Protocol    string `json:"protocol"`           // the strategy's name in Kafka
	Inferred    bool   `json:"inferred,omitempty"` // the strategy was guessed from the assignment
	Reproduces  bool   `json:"reproduces"`         // the model yields the present assignment
	Approximate bool   `json:"approximate"`

	// eitherSarama says that both models of Sarama's roundrobin reproduce the
	// present assignment, but may differ after a change.
	eitherSarama bool
	// rival is a sentence on the first other model that fits an inferred
	// strategy, but predicts something else. It may be empty.
	rival string
}

// OwnStrategy looks for a model of a real group's strategy. It returns nil if there
// is none.
func (s *Case) OwnStrategy(ctx context.Context) (*OwnStrategy, error) {
	spec, reproduces := s.Model(ctx)
	if spec == "" {
		return nil, ctx.Err()
	}
	a, err := specs.Parse(spec)
	if err != nil {
		return nil, err
	}

	own := &OwnStrategy{Spec: spec, Protocol: cmp.Or(s.Origin.Protocol, a.Name()), Reproduces: reproduces}
	own.Inferred = s.Origin.Protocol == ""
	own.MayBeSticky = own.Inferred && !own.IsSticky() && s.isKeptBy(ctx, "sticky")
	own.eitherSarama = spec == saramaTextOrder && s.orderMayMatter() && s.isKeptBy(ctx, saramaNumberOrder)
	own.Approximate = !own.Reproduces || own.Inferred || own.whyInexact(&s.Scenario.Group) != ""

	if own.Inferred {
		own.rival = s.contrast(ctx, spec)
	}
	return own, strategy.Close(a)
}

// contrast returns [OwnStrategy.rival] for the first other model that fits and
// predicts something else than spec, or "". It quotes no moves, because those
// depend on the order of member IDs.
func (s *Case) contrast(ctx context.Context, spec string) string {
	assumed := sync.OnceValues(func() (string, int) { return s.predict(ctx, spec) })
	for _, other := range s.candidateModels() {
		if other == spec || !s.isKeptBy(ctx, other) {
			continue
		}

		skew, moves := assumed()
		otherSkew, otherMoves := s.predict(ctx, other)
		switch {
		case otherSkew != skew:
			return ". " + other + " also fits, and predicts " + otherSkew
		case otherMoves != moves:
			return ". " + other + " also fits, and predicts other moves"
		}
	}
	return ""
}

// predict returns a model's last skew, in words, and its moves. Without events,
// those are for a join, because bench and --what-if make changes of their own.
func (s *Case) predict(ctx context.Context, spec string) (skew string, moves int) {
	scenario, change := s.Scenario, ""
	scenario.Group = *judge.Unweighted(&scenario.Group)
	if len(scenario.Events) == 0 {
		scenario.Events = []simulation.Event{simulation.Join{Count: 1}}
		change = " for a join"
	}
	result, err := Run(ctx, &scenario, spec)
	if err != nil {
		return "a failure", 0
	}

	total := judge.Sum(result.Steps)
	last := &result.Steps[len(result.Steps)-1]
	return fmt.Sprintf("skew %.4g%s", last.Metrics.Skew, change), total.Voluntary + total.Forced
}

// CooperativeHint completes advice to name a group's policy with --strategy.
// Without it, the user would preview the policy's eager form.
func CooperativeHint(protocol string) string {
	if strings.HasPrefix(protocol, "cooperative-") {
		return ", and add ?cooperative to a rules file"
	}
	return ""
}

// orderMayMatter reports whether Sarama's two orders of partitions may differ at
// some step. They agree on small topics, but not once those grow past ten.
func (s *Case) orderMayMatter() bool {
	for _, event := range s.Scenario.Events {
		switch event.(type) {
		case simulation.Grow, simulation.Create:
			return true
		}
	}
	return clientassign.TextOrderMatters(&s.Scenario.Group)
}

// IsSticky reports whether the model is a form of sticky.
func (own *OwnStrategy) IsSticky() bool { return strings.Contains(own.Spec, "sticky") }

// IsPerTopic reports whether the model evens each topic, and not the totals.
func (own *OwnStrategy) IsPerTopic() bool { return strings.Contains(own.Spec, "per_topic") }

// whyInexact says why a model may differ from the group's real assignor,
// or returns "". Each Kafka client's sticky assignor has its own heuristics.
func (own *OwnStrategy) whyInexact(g *strategy.Group) string {
	differs := func(m strategy.Member) bool { return !slices.Equal(m.Topics, g.Members[0].Topics) }
	hasRack := func(m strategy.Member) bool { return m.Rack != "" }
	switch {
	case own.eitherSarama:
		return saramaNumberOrder + " does too; from Sarama 1.63, give that as --strategy"
	case !own.IsSticky():
	case slices.ContainsFunc(g.Members, differs):
		return "members subscribe to different topics"
	case slices.ContainsFunc(g.Members, hasRack):
		return "members have racks"
	}
	return ""
}

// Accuracy says how well a model stands for the group's strategy. noun is what
// the command makes, such as "preview".
func (s *Case) Accuracy(own *OwnStrategy, noun string) string {
	if own.Inferred {
		text := "The input does not name the group's strategy, so this " + noun + " is approximate: " +
			own.Spec + " reproduces the present assignment"
		if own.MayBeSticky {
			text += ", but a sticky strategy could too"
		}
		return text + own.rival + ". Add the output of --describe --state, or give --strategy."
	}

	protocol := output.Clean(own.Protocol)
	text := "The group's strategy is " + protocol + ". Its model"
	if own.Spec != protocol {
		text += ", " + own.Spec + ","
	}
	if !own.Reproduces {
		return text + " does not reproduce the present assignment, so this " + noun + " is approximate." + s.Origin.Hint
	}

	text += " reproduces the present assignment."
	if why := own.whyInexact(&s.Scenario.Group); why != "" {
		text += " This " + noun + " is approximate, because " + why + "."
	}
	return text
}

// AimNote says which aim the model of a sticky group has, or returns "" if the
// choice does not matter. own may be nil.
func (s *Case) AimNote(own *OwnStrategy) string {
	const unknown = "Brokers know only the name sticky, not its parameters. "
	switch {
	case own == nil || !own.IsSticky() || len(s.Scenario.Group.Topics) < 2:
		return ""
	case own.IsPerTopic():
		return unknown + "The model assumes per_topic, because the group is even in each topic but not in total."
	case clients.LackRevisions(s.clients()): // nor do those clients have per_topic
		return ""
	}
	return unknown + "The model assumes even totals per member, not per_topic."
}

// isKeptBy reports whether a strategy leaves the present assignment as it is. It
// ignores errors, which a later run of the strategy reports with more context.
func (s *Case) isKeptBy(ctx context.Context, spec string) bool {
	start := s.Scenario
	start.Events = nil
	r, err := Run(ctx, &start, spec)
	return err == nil && Reproduces(r)
}

// The range and roundrobin assignors order members by ID. Members added with
// --join N have no real IDs yet, so a real group's preview chooses their place.

// joinersLast wraps range or roundrobin, so that members added with --join N sort
// after the others.
type joinersLast struct {
	strategy.Assignor
	named map[string]bool // IDs of the members that the input names explicitly
}

// JoinersLast returns the model of a real group's strategy as previews run it:
// members added with --join N sort last.
func (s *Case) JoinersLast(model strategy.Assignor) strategy.Assignor {
	if !s.CountsJoiners() || model.Name() != "range" && model.Name() != "roundrobin" {
		return model
	}

	named := map[string]bool{}
	for _, m := range s.Names() {
		named[m.ID] = true
	}
	return joinersLast{Assignor: model, named: named}
}

// CountsJoiners reports whether an event adds members by a count.
func (s *Case) CountsJoiners() bool {
	return slices.ContainsFunc(s.Scenario.Events, func(e simulation.Event) bool {
		join, _ := e.(simulation.Join)
		return join.Count > 0
	})
}

// Balance says that the assignor balances partition counts.
func (j joinersLast) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: j.Name()}, nil
}

// Assign runs the wrapped assignor on the reordered group.
func (j joinersLast) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return j.Assignor.Assign(ctx, j.reorder(g))
}

// Explain gives the wrapped assignor's reasons for the reordered group.
func (j joinersLast) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	return strategy.Explain(ctx, j.Assignor, j.reorder(g), answer, of)
}

// reorder returns the group with instance IDs that sort in the required order.
func (j joinersLast) reorder(g *strategy.Group) *strategy.Group {
	var named, joiners []strategy.Member
	for _, m := range g.Canonical().Members {
		if j.named[m.ID] || j.named[Predecessor(m.ID)] {
			named = append(named, m)
		} else {
			joiners = append(joiners, m)
		}
	}

	ordered := strategy.Group{Topics: g.Topics, Members: append(named, joiners...)}
	for i := range ordered.Members {
		ordered.Members[i].InstanceID = fmt.Sprintf("%07d", i)
	}
	return &ordered
}
