package host

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// Decode reads the members' subscriptions, and logs those that are malformed.
func (h *Host) Decode(members []protocol.JoinMember) *protocol.Join {
	join := h.Format.DecodeJoin(members)
	for _, r := range join.Remarks {
		h.Logger().Warn("a member sent unusual subscription metadata", "remark", r.String())
	}
	return join
}

// A Request holds the leader's inputs for one rebalance.
type Request struct {
	Join     *protocol.Join
	Group    *strategy.Group
	Rollouts map[string]protocol.Rollout // nil ignores revisions
	HandOver *handover.Timing            // nil sends no hints about moves
	// Watch has the accepted policy, which may be older than its file. The
	// default is [Host.Watch]. Without a watch, the latest policy applies.
	Watch *edit.Watch
}

// Assign adds signals to the group, and computes its assignment. A fallback
// decides if ctx ends. Assign fails only if the group is invalid, if the
// assignor's Name or Protocol method panics, or if another client's strategy
// rejects the group.
func (h *Host) Assign(ctx context.Context, req Request) (*Result, error) {
	req.Watch = cmp.Or(req.Watch, h.Watch())
	result := &Result{host: h, request: req}
	if c := h.Member.collector; c != nil {
		for _, missing := range c.addSignals(ctx, result, req.Join.Reassign) {
			c.member.reportMissing(missing)
		}
	}

	r := result.roundOf(req.Group)
	r.Join = req.Join
	r.Memory = &h.memory
	r.OnFailure = h.reportFailure
	r.Warn = func(message string, err error) {
		h.warn(message, err)
		result.Problems = append(result.Problems, err.Error())
	}

	// Choose the policy's version. Signals and the dry run of an edit come
	// before the timeout, which is for the assignment alone.
	if req.Watch != nil {
		req.Watch.Prepare(ctx, r)
	} else {
		r.Version = edit.Version(h.Chain)
	}

	ctx, cancel := h.withTimeout(ctx)
	defer cancel()

	began := time.Now()
	err := h.Member.opts.Call(func() (err error) {
		result.Decision, err = h.decide(ctx, r)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("the group cannot be assigned: %w", err)
	}
	result.Took = time.Since(began)

	// The guarded steps call the application's code too. Their panics are only
	// logged, as the assignment is valid without them.
	h.Contain("listing an assignor's inputs", func() { result.Missing = h.inputs.Missing(h.reads(), req.Group) })
	if result.AwaitsSignal() { // also if the assignor has not declared the signal
		result.Missing = append(result.Missing, diagnose.SpreadInput)
	}
	h.Contain("looking for an assignor's constraints", func() {
		// The encoded assignments can then block the group's conversion to the
		// consumer protocol, whose assignor would replace this one.
		req.Join.AssignedBy(h.Chain)
	})

	// Plan the hand-overs, and look for units (partitions that belong together)
	// that have several owners.
	result.Sent, result.Hints = r.Arrange(ctx, result.Decision)
	h.Contain("looking for split units", func() { result.Split = r.NewSplit(ctx, result.Decision, &h.splits) })

	if len(result.Missing) > 0 {
		result.logger().Warn(diagnose.MissingMessage, "inputs", result.Missing)
	}
	if result.Split.Units > 0 {
		result.logger().Warn(diagnose.SplitMessage, result.Split.LogArgs()...)
	}
	return result, nil
}

// withTimeout applies [Options.Timeout], if that is set.
func (h *Host) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if h.Member.opts.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, h.Member.opts.Timeout)
}

// decide runs the round. It turns the error of another client's strategy into a
// failed rebalance, unless the application has given that strategy a fallback.
func (h *Host) decide(ctx context.Context, r *round.Round) (*round.Decision, error) {
	// A strategy written for another client returns an error to reject a group,
	// for example if the topics are not co-partitioned. The built-in last
	// resort, which assigns when all assignors fail, would ignore that
	// requirement.
	rejects := h.Member.opts.Native && len(h.Chain.Links) == 1 && describe.ForeignName(h.Chain) != ""
	if rejects {
		// The failure's log must not name the last resort, whose result is
		// discarded below.
		ctx = call.With(ctx, func(c *call.Call) { c.FinalErrors = true })
	}

	d, err := r.Decide(ctx)
	if err == nil && rejects && len(d.Failures) > 0 && d.Failures[0].Cause == strategy.CauseError {
		return nil, d.Failures[0].Err
	}
	return d, err
}

// reads returns the inputs, such as labels or signals, that the assignor reads
// and whose lack a result reports.
func (h *Host) reads() []string {
	names := diagnose.Reads(h.Chain)
	if h.Member.collector != nil { // it reports missing signals itself
		names = strategy.InputsOf(h.Chain)
	}
	// The user data of "sticky" has no room for labels, so even optional inputs
	// are reported: their defaults would always apply.
	if h.Chain.Name() == protocol.StickyName {
		return diagnose.WithoutDefaults(names)
	}
	return names
}

// reportFailure passes a failure to the host's observer, and to the
// application's [strategy.FallbackAssignor.OnFailure].
func (h *Host) reportFailure(f describe.Failure) {
	if h.Member.opts.OnFailure != nil {
		h.Member.opts.OnFailure(f.Failure)
	}
	if f.OnFailure != nil {
		h.Contain("calling OnFailure", func() { f.OnFailure(f.Failure) })
	}
}

func (h *Host) warn(message string, err error) { h.report(slog.LevelWarn, message, err) }

// A Result is a valid assignment. It must not be changed.
type Result struct {
	*round.Decision
	Took time.Duration

	// Sent is the assignment to send, in which partitions with postponed moves
	// stay with their owners. Hints has each member's user data for that.
	Sent  *strategy.Assignment
	Hints map[string]protocol.UserData

	Missing  []string       // inputs that the assignor lacks, unless an earlier result had them
	Split    diagnose.Split // unless the group's last result had it too
	Problems []string       // what the round has worked around

	host    *Host
	request Request

	// The collector sets these fields.
	uses     []string // names of the signals that the assignor uses
	missing  []signals.Missing
	snapshot *signalSnapshot
}

// logger takes the group's name from the result, because one host of assignctl
// serve assigns many groups.
func (r *Result) logger() *slog.Logger {
	log := r.host.Member.ungroupedLogger()
	log = log.With("group", r.Group.Name, "generation", r.Group.Generation, "assignor", r.host.Name())
	if r.Version != "" {
		log = log.With("policy", r.Version)
	}
	return log
}

// A Rebalance asks for a rebalance. It must not block.
type Rebalance func(cause rejoin.Cause, reason string)

// Lead returns what the request's watch needs for dry runs while the result is
// in effect. The watch calls rebalance for an edit or for signals that would
// move partitions, and if a failed assignor works again.
func (r *Result) Lead(rebalance Rebalance) *edit.Lead {
	lead := &edit.Lead{
		Decision:  r.Decision,
		Next:      func(context.Context) *round.Round { return r.roundOf(r.Next(r.request.Join.Members)) },
		Rebalance: func(reason string) { rebalance(rejoin.PolicyChanged, reason) },
		Recovered: func() { rebalance(rejoin.Asked, "the assignor works again") },
	}
	c := r.host.Member.collector
	if c == nil {
		return lead
	}

	// An edited policy may use other signals, so its dry run measures them. If
	// the edit keeps the assignment, no rebalance tells the collector of those
	// signals. Confirm does, with this copy of the result.
	confirmed := *r
	lead.Next = func(ctx context.Context) *round.Round {
		dryRun := *r
		dryRun.request.Group = r.next(time.Now())
		for _, missing := range c.addSignals(ctx, &dryRun, false) {
			// Dry runs repeat, so only a signal that is new is reported. A
			// cancelled one has not waited for its values.
			if ctx.Err() == nil && !slices.Contains(confirmed.uses, missing.Signal) {
				c.member.reportMissing(missing)
			}
		}
		confirmed.uses, confirmed.missing = dryRun.uses, dryRun.missing
		return r.roundOf(dryRun.request.Group)
	}
	lead.Confirm = func() { c.assigned(new(confirmed)) }
	lead.Signals = func(ctx context.Context, try func(context.Context, *round.Round) *round.Decision) {
		c.dryRun(ctx, try, rebalance)
	}
	return lead
}

func (r *Result) assignor() hostedAssignor {
	return hostedAssignor{r.host, r.request.Watch, r.request.Group.Name}
}

// roundOf returns a round for g, which remembers nothing and reports no failure,
// as in a dry run.
func (r *Result) roundOf(g *strategy.Group) *round.Round {
	return &round.Round{Assignor: r.host.Chain, Group: g, Rollouts: r.request.Rollouts, HandOver: r.request.HandOver}
}

// next returns the group once the result is applied, without new signal values.
func (r *Result) next(now time.Time) *strategy.Group {
	g := r.Next(r.request.Join.Members)
	r.setUptimes(g, now)
	return g
}

// setUptimes sets the uptime of members that report their start time.
func (r *Result) setUptimes(g *strategy.Group, now time.Time) {
	for i, at := range r.request.Join.Started {
		g.Members[i].Uptime = protocol.Uptime(at, now)
	}
}

// withoutUptime returns the ids of the members that report no start time.
func (r *Result) withoutUptime() (ids []string) {
	for i, at := range r.request.Join.Started {
		if at.IsZero() {
			ids = append(ids, r.request.Join.Members[i].ID)
		}
	}
	return ids
}

// SetRacks sets the racks of one partition of t, given each broker's rack. Each
// of t's lists stays nil until it has a rack to hold.
func SetRacks(t *strategy.Topic, partition, leader int32, replicas []int32, racks map[int32]string) {
	if partition < 0 || partition >= t.Partitions {
		return // the partition was added after t's partition count was read
	}

	var list []string
	for i, replica := range replicas {
		if rack := racks[replica]; rack != "" {
			list = append(slices.Grow(list, len(replicas)-i), rack)
		}
	}
	slices.Sort(list)
	if len(list) > 0 {
		if t.Racks == nil {
			t.Racks = make([][]string, t.Partitions)
		}
		t.Racks[partition] = slices.Compact(list)
	}

	if rack := racks[leader]; rack != "" {
		if t.LeaderRacks == nil {
			t.LeaderRacks = make([]string, t.Partitions)
		}
		t.LeaderRacks[partition] = rack
	}
}
