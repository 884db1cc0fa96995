package simulation

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A Result is the outcome of running a scenario with one strategy.
type Result struct {
	Strategy string // the strategy's specification
	Steps    []Step // the first step is the initial assignment
	// Hosts maps the id of each member in any step to its host, if it has one.
	Hosts map[string]string
	// Doubts says where a live group may differ from this result, as after a
	// hook's failure.
	Doubts []string

	archive *archive      // nil if no step can be rebuilt
	changes []func(*Step) // see [Result.Map]
}

// A Step is the state of the group after one event, or after one leave or join
// of a deploy. Steps share memory with each other and with the assignor's
// results, so they must not be modified.
type Step struct {
	// Event describes the step, such as "start", "join billing-3" or "deploy
	// 1/6: leave billing-1".
	Event string
	// Group is the assignor's input, in canonical order. It lists the members
	// present after the event, each with the partitions that it owned before
	// the event. So it lacks those that drained and left. It has topics without
	// a subscriber and undeclared signals, which the assignor does not get; see
	// [strategy.SignalUser].
	Group *strategy.Group
	// Assignment is the result of the last round. If the step had no rebalance,
	// it is the previous assignment, or empty if the group is empty.
	Assignment strategy.Assignment
	// Moved lists the partitions whose owner changed in this step, sorted by
	// topic and partition. It omits partitions that had no owner, and those of
	// deleted topics.
	Moved []Move
	// Metrics holds the metrics of Assignment. Metrics.Forced counts every
	// forced move in Moved, even if the owner has left or the partition is now
	// unassigned; [strategy.Measure] does not. Metrics.Placed counts only
	// partitions that had no owner. Metrics.Policy refers to the assignor that
	// handled the step; [PlayBack] leaves it zero.
	Metrics strategy.Metrics
	// Rounds is the number of rebalances in the step: usually 1, or 2 with a
	// follow-up round or a drain. It is 0 if no member is left to rejoin, or the
	// broker does not rebalance.
	Rounds int
	// WithheldFirst is how many partitions of the members in Group the first
	// round withheld.
	WithheldFirst int
	// Fallback names the fallback that decided a round of the step, because the
	// assignor failed; see [strategy.Fallback]. It is usually empty.
	Fallback string
}

// Run applies the events of a scenario and calls the assignor after each event.
// spec identifies the assignor in the result and in errors. Run does not close
// the assignor or modify s, and is safe for concurrent use.
//
// It returns an [*EventError] if the scenario is impossible. It returns a
// [*RunError] if ctx is done, or if the assignor fails, panics, returns an
// invalid assignment or keeps withholding partitions. It sets no time limit, but
// abandons a call that ignores ctx.
//
// # Rebalances
//
// Each step is one rebalance, which completes before the next event. An eager
// assignor is called once per step. It still sees the members' previous
// partitions, as an eager sticky assignor would through its user data.
//
// A cooperative assignor is called again while it withholds or revokes
// partitions. Before each new round, members take their assigned partitions,
// owners revoke the others, and the generation increases by one. Members expect
// the partitions that were withheld for them, as consumers with hand-over do.
// With [Scenario.Eager], its step has one round instead, and nobody drains.
//
// Under a cooperative assignor, a dynamic member that owns partitions drains
// before it leaves, as a consumer does in Close. The step's first round still
// has that member, with Draining set. [Scenario.NoDrain] and [Change.Leave]
// remove members at once.
//
// # User data
//
// The assignor's UserData and OnAssignment hooks run for each member, and their
// data passes through the encodings of a live group. If a hook fails, the member
// goes on without it, and [Result.Doubts] says so.
//
// Live members each have their own assignor. [PerMember] simulates that. Without
// it, members take turns with one instance: each turn calls OnAssignment with
// the member's last assignment, which is empty for a new member, and then
// UserData. That is exact if the hooks remember only the last assignment.
//
// If the scenario gives a member user data, the member sends that until the hook
// returns other data after an OnAssignment.
//
// # Static members
//
// A member with an instance id (KIP-345) stays in the group during a deploy or
// restart, because the broker waits for its session timeout. It keeps its id
// and partitions, and the step has no rebalance. Only a leave event removes a
// static member. A dynamic member comes back with a new id, such as ID~2, and
// no partitions.
//
// On Kafka, a restarted static member gets a new id too. The result has a
// doubt if that would change the assignment.
func Run(ctx context.Context, s *Scenario, spec string, a strategy.Assignor) (*Result, error) {
	r := &runner{assignor: a}
	r.watcher, _ = a.(preview.StepWatcher[Step])
	return r.run(ctx, s, spec)
}

// run applies the events of a scenario, and records a step for each change.
func (r *runner) run(ctx context.Context, scenario *Scenario, spec string) (*Result, error) {
	// Reject an impossible scenario before the assignor is first called.
	steps, _, err := scenario.dryRun()
	if err != nil {
		return nil, err
	}

	current, err := newState(scenario)
	if err != nil {
		return nil, err
	}
	ctx, doubts := call.CollectDoubts(guard.ForStrategy(ctx, spec))
	defer r.closeHooks(ctx)
	r.state = current
	r.result = &Result{Strategy: spec, Steps: make([]Step, 0, steps)}
	r.trims = scenario.Compact
	if r.watcher != nil && !r.watcher.KeepsSteps() {
		r.trims = true
	} else if scenario.Compact && steps > 2 {
		r.archiver = newArchiver()
		r.result.archive = r.archiver.archive
	}

	var goneBefore []strategy.Member // in the previous step
	if err := r.step(ctx, &change{text: "start"}, nil); err != nil {
		return nil, err
	}
	for i, event := range scenario.Events {
		changes, err := current.changes(i+1, event)
		if err != nil {
			return nil, err
		}
		for k := range changes {
			gone, err := current.apply(i+1, event, &changes[k])
			if err != nil {
				return nil, err
			}
			if err := r.step(ctx, &changes[k], gone); err != nil {
				return nil, err
			}

			// Deploys runs a deploy again from the step before it.
			if k > 0 || !isDeploy(event) {
				r.trimPrevious(goneBefore)
			}
			goneBefore = gone
		}
	}

	if err := r.findDoubts(ctx); err != nil {
		return nil, err
	}
	r.result.Hosts = current.hosts
	r.result.Doubts = doubts.About(spec)
	return r.result, nil
}

// A runner holds the state of one run of a scenario.
type runner struct {
	state    *state
	assignor strategy.Assignor
	hooks    *preview.Hooks // nil before the assignor's first round
	memory   round.Memory
	played   bool                    // replay recorded assignments instead of calling the assignor
	recorded [][]strategy.Assignment // indexed by step and round
	result   *Result
	watcher  preview.StepWatcher[Step] // may be nil
	table    *strategy.Table           // the indexed assignor input of the current step's first round
	moved    []Move                    // a buffer that is reused between steps

	trims    bool      // steps do not stay whole
	archiver *archiver // stores them before that; may be nil

	restarted *strategy.Group       // of the last step that restarted a static member, or nil
	drainLeft []strategy.Unassigned // by the current step's drain, unless that awaits a successor

	rollout *preview.Rollout // nil unless a deploy runs with revisions
	revoked int              // how often a partition has left its owner in the rollout
}

// step rebalances after a change has been applied, and records the step. gone
// holds the members that the change removed.
func (r *runner) step(ctx context.Context, applied *change, gone []strategy.Member) error {
	step := Step{Event: applied.text}
	fail := func(err error) error {
		return &RunError{Strategy: r.result.Strategy, Step: len(r.result.Steps), Event: applied.text, Err: err}
	}

	ctx = guard.At(ctx, stepName(len(r.result.Steps), applied.text))
	err := cmp.Or(r.stopMembers(ctx, applied, gone), ctx.Err())
	switch {
	case err != nil:
	case r.state.isEmpty():
		step.Group = r.state.group()
	case applied.quiet:
		// The broker does not rebalance, so the last assignment stands.
		step.Group = r.state.group()
		step.Assignment = r.result.Steps[len(r.result.Steps)-1].Assignment
	case r.played:
		err = r.playBack(&step)
	default:
		err = r.rebalance(ctx, &step)
	}
	if err != nil {
		return fail(err)
	}
	if len(step.Group.Members) == 0 { // the last ones may have drained, and kept their partitions until they left
		step.Assignment = strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	}
	r.doubtGap(ctx, &step)

	// r.table belongs to step.Group only if the step had a rebalance.
	table := r.table
	if step.Rounds == 0 {
		table, err = r.table.Retabulate(step.Group)
		if err != nil {
			return fail(err)
		}
	}

	moved, placed := moves(table, gone, &step.Assignment, r.moved)
	r.moved = moved
	step.Moved = append([]Move(nil), moved...) // a copy of the buffer, or nil
	step.Metrics, err = r.metrics(ctx, table, &step.Assignment)
	if err != nil {
		return fail(err)
	}

	// strategy.Measure ignores members that have left, so recount the forced
	// moves.
	step.Metrics.Placed = placed
	step.Metrics.Forced = 0
	for i := range step.Moved {
		if step.Moved[i].Kind == MoveForced {
			step.Metrics.Forced++
		}
	}

	if len(applied.restart) > 0 {
		r.restarted = step.Group
	}
	r.result.Steps = append(r.result.Steps, step)
	if r.watcher != nil {
		r.watcher.WatchStep(&step)
	}
	return nil
}

// trimPrevious drops the members, their assignment and the moves of the step
// before the last, unless that is the first step or the caller needs whole steps.
// gone holds the members that left in that step.
func (r *runner) trimPrevious(gone []strategy.Member) {
	previous := len(r.result.Steps) - 2
	if previous == 0 || !r.trims {
		return
	}

	step := &r.result.Steps[previous]
	if r.archiver == nil {
		step.Group = nil
		step.Assignment = strategy.Assignment{}
		step.Moved = nil
		return
	}
	r.archiver.add(previous, step, gone)

	// A copy of the group would keep its table, and with that the members.
	group := step.Group
	step.Group = &strategy.Group{
		Name: group.Name, Generation: group.Generation, Leader: group.Leader, Topics: group.Topics,
	}
	step.Assignment.Members = nil
	step.Moved = nil

	// Partitions that nobody can take tend to stay the same.
	if before := r.result.Steps[previous-1].Assignment.Unassigned; slices.Equal(before, step.Assignment.Unassigned) {
		step.Assignment.Unassigned = before
	}
}

// metrics measures an assignment for the assignor that made it.
func (r *runner) metrics(
	ctx context.Context, table *strategy.Table, assignment *strategy.Assignment,
) (strategy.Metrics, error) {
	if r.played || len(table.Group.Members) == 0 {
		return table.Measure(assignment)
	}

	// MeasureFor calls the assignor's own code, which may hang or panic. As in
	// Assign, the assignor sees only the signals that it declares.
	chosen, _ := r.chosen(table.Group)
	return guard.AwaitWatched(ctx, "Constraints or Balance", func() (strategy.Metrics, error) {
		declared, err := strategy.Tabulate(preview.DeclaredFrom(table, chosen, table.Group))
		if err != nil {
			return strategy.Metrics{}, err
		}
		return declared.MeasureFor(ctx, chosen, assignment)
	})
}

// round applies an assignment.
func (r *runner) round(
	step *Step, table *strategy.Table, assignment *strategy.Assignment, hints map[string]protocol.UserData,
) (err error) {
	share(table.Group, assignment)
	r.state.leader = table.Group.Leader // a leader stays one until it leaves
	r.state.settle(assignment, hints)

	// A step keeps the input of its first round and the result of its last.
	step.Assignment = *assignment
	step.Rounds++
	if step.Rounds > 1 {
		return nil
	}

	r.table, err = r.state.afterEvent(table)
	if err != nil {
		return err
	}
	step.Group = r.table.Group
	if len(r.state.stopping) > 0 && r.state.starting == nil {
		r.drainLeft = assignment.Unassigned
	}
	for i := range assignment.Unassigned {
		u := &assignment.Unassigned[i]
		if u.Reason == strategy.ReasonWithheld && !r.state.ownerStops(table, u) {
			step.WithheldFirst++
		}
	}
	return nil
}

// share saves memory between consecutive steps. If a member's assignment has
// not changed, the assignment reuses the member's Owned slice.
func share(group *strategy.Group, assignment *strategy.Assignment) {
	// The map is copied on the first write, because the assignor may reuse it.
	var members map[string][]strategy.TopicPartitions
	for i := range group.Members {
		member := &group.Members[i]
		list := assignment.Members[member.ID]
		if alias.Same(list, member.Owned) || !partitionlist.Equal(list, member.Owned) {
			continue
		}

		if members == nil {
			members = maps.Clone(assignment.Members)
		}
		members[member.ID] = member.Owned
	}

	if members != nil {
		assignment.Members = members
	}
}
