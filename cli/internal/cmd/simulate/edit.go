package simulate

import (
	"context"
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// tryEdit says if a real group's leader would reject a rules file or a plugin as
// an edit of its policy. Like the leader, it runs the candidate without its
// fallbacks on the group as it is now.
func (o *options) tryEdit(ctx context.Context, sim *runner, tested *candidate, input *source.Case) {
	if input.Origin.BrokerAssigned || !describe.CanChange(tested.assignor) {
		return
	}

	// Only a strategy with the group's protocol name can be an edit.
	spec := output.Clean(tested.spec)
	name := strings.TrimPrefix(tested.assignor.Name(), "cooperative-")
	inUse := strings.TrimPrefix(input.Origin.Protocol, "cooperative-")
	if name != inUse {
		if input.Origin.HasPolicy {
			sim.note(output.Clean(fmt.Sprintf("Strategy %s is no edit of the group's policy: its "+
				"protocol name is %s, not %s. Running members refuse another name, which takes two deploys.",
				spec, name, inUse)))
		}
		return
	}

	chain := describe.Assignor(tested.assignor)
	now := input.Scenario
	now.Events = nil

	result, err := simulation.Run(ctx, &now, tested.spec, chain.WithoutFallbacks())
	if ctx.Err() != nil {
		return
	}

	verdict := "The group's leader would reject " + spec + " as an edit: "
	if err != nil {
		tested.rejected = "it fails: " + err.Error()
		// The preview may end with the whole error, and then prints no notes.
		firstLine, _, _ := strings.Cut(tested.rejected, "\n")
		o.Say(o.IO.Name + ": " + verdict + output.Clean(firstLine))
		return
	}

	// The leader also rejects an edit that unintentionally leaves owned
	// partitions without an owner.
	unread := dropped(&now.Group, &result.Steps[0].Assignment, diagnose.SuspectsOf(chain.Root().First))
	if unread == "" {
		return
	}
	tested.rejected = "it would leave " + unread
	advice := "To stop reading a topic, remove it from the members' subscriptions."
	if _, ok := strategy.As[*rules.File](chain); ok {
		advice = "If they are meant to stay unread, name them in the rule allow_unread."
	}
	sim.rejections = append(sim.rejections, verdict+output.Clean(tested.rejected)+". They are read now. "+advice)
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
func dropped(g *strategy.Group, a *strategy.Assignment, suspects diagnose.Suspects) string {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return "" // unreachable, as the simulation has accepted the group
	}
	lost := edit.Dropped(t, a, func(i int) bool { return t.Owner(i) != strategy.NoOwner })
	return diagnose.UnassignedOf(g, &strategy.Assignment{Unassigned: lost}, suspects).Warning()
}
