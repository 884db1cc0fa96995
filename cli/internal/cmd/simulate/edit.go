package simulate

import (
	"context"
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// tryEdit says if a real group's leader would reject a rules file or a plugin as
// an edit of its policy. Like the leader, it runs the candidate without its
// fallbacks on the group as it is now.
func (o *options) tryEdit(ctx context.Context, r *runner, c *candidate, s *source.Case) {
	if s.Origin.BrokerAssigned || !policy.CanChange(c.assignor) {
		return
	}
	spec := output.Clean(c.spec)
	name := strings.TrimPrefix(c.assignor.Name(), "cooperative-")
	inUse := strings.TrimPrefix(s.Origin.Protocol, "cooperative-")
	if name != inUse {
		if s.Origin.HasPolicy {
			r.notes = append(r.notes, output.Clean(fmt.Sprintf("Strategy %s is no edit of the group's policy: its "+
				"protocol name is %s, not %s. Running members refuse another name, which takes two deploys.",
				spec, name, inUse)))
		}
		return
	}
	chain, _ := policy.FallbackOf(c.assignor)
	now := s.Scenario
	now.Events = nil
	result, err := simulation.Run(ctx, &now, c.spec, chain.First)
	if ctx.Err() != nil {
		return
	}
	verdict := "The group's leader would reject " + spec + " as an edit: "
	if err != nil {
		c.rejected = "it fails: " + err.Error()
		// The preview may end with the whole error, and then prints no notes.
		firstLine, _, _ := strings.Cut(c.rejected, "\n")
		o.Say(o.IO.Name + ": " + verdict + output.Clean(firstLine))
		return
	}
	unread := dropped(&now.Group, &result.Steps[0].Assignment, diagnose.HintInputs(chain.First))
	if unread == "" {
		return
	}
	c.rejected = "it would leave " + unread
	advice := "To stop reading a topic, remove it from the members' subscriptions."
	if _, ok := policy.Chain(c.assignor)[0].(*rules.File); ok {
		advice = "If they are meant to stay unread, name them in the rule allow_unread."
	}
	r.rejections = append(r.rejections, verdict+output.Clean(c.rejected)+". They are read now. "+advice)
}

// appendRejections writes the verdicts of [options.tryEdit].
func appendRejections(dst []byte, rejections []string, term output.Terminal) []byte {
	for _, text := range rejections {
		dst = append(term.Wrap(dst, output.Cell{Text: text, Style: output.Bad}), '\n')
	}
	return dst
}

// dropped describes the partitions that have an owner in g, and that a leaves
// unread without intending to. It returns "" if there are none.
func dropped(g *strategy.Group, a *strategy.Assignment, hints []string) string {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return "" // unreachable, as the simulation has accepted the group
	}
	lost := policy.Dropped(t, a, func(i int) bool { return t.Owner(i) != strategy.NoOwner })
	return diagnose.UnassignedOf(g, &strategy.Assignment{Unassigned: lost}, hints...).Warning()
}
