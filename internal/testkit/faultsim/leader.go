package faultsim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

const (
	assignTimeout = rebalanceTimeout / 2 // as in package saramagroup
	retryInterval = 2 * time.Second
)

var (
	errNoAssignor = errors.New("no such assignor")
	errPlan       = errors.New("no plan")
)

// A leadership is what a process keeps between the rounds that it leads.
type leadership struct {
	chain  *describe.Chain
	memory round.Memory
	last   edit.Retry // the chain and the decision of the last round
}

// lead computes an assignment, and passes it on once the assignors' time is over.
func (p *Process) lead(c *membership.Compute) {
	began := time.Now()
	in := p.plan(c)
	took := time.Since(began)
	if userAssignorOf(c.Protocol) == nil || took == 0 { // only those run on a virtual clock
		p.step(in)
		return
	}
	p.at(p.w.now+took, func() { p.step(in) })
}

// plan runs the leader's round on the process's topic metadata.
func (p *Process) plan(compute *membership.Compute) membership.Computed {
	world := p.w
	counts := p.knows
	result := membership.Computed{Generation: compute.Generation, Reissue: compute.Reissue, Topics: counts}
	if p.spec.FailPlan {
		result.Err = errPlan
		return result
	}
	assignor, ok := assignors[compute.Protocol]
	if !ok {
		result.Err = fmt.Errorf("%w: %q", errNoAssignor, compute.Protocol)
		return result
	}

	join := protocol.DecodeJoin(compute.Protocol, compute.Members)
	result.Topics = append(slices.Clone(counts), unknown(join.Topics, counts)...)

	user := userAssignorOf(compute.Protocol)
	timeout := time.Hour // on the real clock, no timeout may expire
	if user != nil {
		timeout = assignTimeout
	}
	if p.leads.chain == nil || p.leads.chain.Name() != compute.Protocol {
		p.leads.chain = chainOf(assignor, user)
	}
	chain := p.leads.chain

	round := round.Round{
		Assignor: chain, Join: join, Memory: &p.leads.memory, NoTimeouts: user == nil,
		Group:    join.Group(groupName, compute.Generation, compute.Leader, describeTopics(counts)),
		Rollouts: succession.RolloutsOf(join),
	}
	if p.spec.HandOver {
		round.HandOver = &handover.Timing{Heartbeat: p.spec.config().Heartbeat + 100*time.Millisecond}
	}

	ctx, cancel := context.WithTimeout(world.assignorContext(), timeout)
	defer cancel()
	decision, err := round.Decide(ctx)
	if err != nil {
		result.Err = err
		return result
	}

	// Keep the decision for retryAssignor, in case an assignor of the chain
	// failed.
	p.leads.last = edit.Retry{Chain: chain, Decision: decision, Timeout: timeout}
	result.Withheld = decision.Assignment.Withholds()

	sent, hints := round.Arrange(ctx, decision)
	world.checkRound(join, user, decision, sent)

	// The checkers have seen the true round. Only the members get false hints.
	if world.lying && world.rng.IntN(2) == 0 {
		hints = world.falsifySyncHints(join, hints)
	}
	result.Assignments, result.Err = join.EncodeAssignments(compute.Generation, sent, hints)
	return result
}

func (w *World) assignorContext() context.Context {
	return context.WithValue(context.Background(), rngKey{}, w.assignorRNG)
}

// retryAssignor retries an assignor that failed in the given generation, for as
// long as the group stays in it.
func (p *Process) retryAssignor(generation int32) {
	retry := p.leads.last
	if d := retry.Decision; d == nil || d.Group.Generation != generation || len(d.Failures) == 0 {
		return
	}
	p.at(p.w.now+retryInterval, func() {
		if p.Machine.State() != membership.Stable || p.Machine.Generation() != generation {
			return
		}
		differs, err := retry.Attempt(p.w.assignorContext())
		if differs {
			p.step(membership.Rejoin{Reason: "the assignor works again"})
		}
		if err != nil {
			p.retryAssignor(generation)
		}
	})
}

// unknown returns the requested topics that are missing from the leader's
// metadata.
func unknown(names []string, counts []membership.TopicCount) (list []membership.TopicCount) {
	for _, n := range names {
		if !slices.ContainsFunc(counts, func(t membership.TopicCount) bool { return t.Topic == n }) {
			list = append(list, membership.TopicCount{Topic: n})
		}
	}
	return list
}

// chainOf describes an assignor with its fallbacks. user may be nil.
func chainOf(assignor strategy.Assignor, user *userAssignor) *describe.Chain {
	f := strategy.Fallback(assignor)
	f.Logger = slog.New(slog.DiscardHandler)
	if user != nil {
		f.Then = user.then
	} else {
		f.Timeout = time.Hour
	}
	return describe.Assignor(f)
}
