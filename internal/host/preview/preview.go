package preview

import (
	"context"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// MaxRounds limits the rounds of a cooperative rebalance that make no progress.
// A round makes progress if it withholds a partition for the first time. Most
// assignors need two rounds in all, but one that moves a few partitions at a
// time may need many more.
const MaxRounds = 5

// DeployTooLarge is the problem of a deploy that a preview has not run with
// revisions, because of its size.
const DeployTooLarge = "too large to run again with revisions"

// A Chooser is an assignor that forwards Assign to the assignor that it wraps,
// or to a substitute, as a group does whose members offer several.
type Chooser interface {
	// Choose returns the assignor that handles g. It precedes each Assign.
	Choose(g *strategy.Group) (a strategy.Assignor, substitute bool)
}

// A StepWatcher is an assignor that sees each step of a simulation as it ends.
// The simulation then need not hold every step's group, assignment and moves,
// which take memory in proportion to steps times partitions.
type StepWatcher[Step any] interface {
	// WatchStep gets the whole step, which it must not modify or retain.
	WatchStep(step *Step)
	// KeepsSteps reports whether the result must have all steps, whole or compact.
	// If not, it has only figures, except for the first step, the last and the
	// one before each deploy.
	KeepsSteps() bool
}

// Assign calls an assignor outside a round, under [guard.Watch]. It returns a
// panic as an error, and abandons the call once ctx ends.
func Assign(ctx context.Context, a strategy.Assignor, g *strategy.Group) (strategy.Assignment, error) {
	return guard.AwaitWatched(ctx, "Assign", func() (strategy.Assignment, error) { return a.Assign(ctx, g) })
}

// Own returns the group in the next generation, with each member owning its
// partitions from the given assignment. The result shares memory with both
// arguments.
func Own(g *strategy.Group, a *strategy.Assignment) *strategy.Group {
	next := *g
	next.Members = slices.Clone(g.Members)
	for i := range next.Members {
		member := &next.Members[i]
		member.Owned = a.Members[member.ID]
		member.Generation = g.Generation
	}
	next.Generation++
	return &next
}

// Subscribed returns g with only the topics that have a subscriber, as a live
// leader knows no others. They could change how an assignor breaks ties.
func Subscribed(g *strategy.Group) *strategy.Group {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return g // the assignor reports the invalid group
	}

	known := *t.Group
	known.Topics = make([]strategy.Topic, 0, len(g.Topics))
	for i := range t.Group.Topics {
		if len(t.Subscribers(i)) > 0 {
			known.Topics = append(known.Topics, t.Group.Topics[i])
		}
	}

	if len(known.Topics) == len(g.Topics) {
		return g
	}
	return &known
}

// Pods spreads members over n pods, named pod-1, pod-2 and so on, and returns
// the pod of each member id. The members take the pods in turn, in the order of
// the list. It returns nil if n is less than 1.
func Pods(members []strategy.Member, n int) map[string]string {
	if n < 1 {
		return nil
	}

	pods := make(map[string]string, len(members))
	for i := range members {
		pods[members[i].ID] = "pod-" + strconv.Itoa(i%n+1)
	}
	return pods
}
