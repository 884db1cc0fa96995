package plugin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// maxInputs limits the inputs that a plugin can declare.
const maxInputs = 1000

// A policyDescription says what a plugin states about its policy. It is not
// compared with the lock file, which an older program may have written.
type policyDescription struct {
	confirmed   bool // it comes from a process, not from the lock file
	constraints bool
	balance     bool
	inputs      []string
}

func describedPolicy(r *pluginproto.DescribeResponse) policyDescription {
	d := policyDescription{confirmed: true, constraints: r.GetConstraints(), balance: r.GetBalance()}
	for _, name := range r.GetInputs()[:min(len(r.GetInputs()), maxInputs)] {
		d.inputs = append(d.inputs, printable(name, nameSize))
	}
	return d
}

// Inputs returns the inputs that the plugin reads; see [strategy.InputUser].
// They are known once the plugin has started.
func (a *Assignor) Inputs() []string {
	return slices.Clone(a.supervisor.says(context.Background()).policy.inputs)
}

// Balance returns what the plugin balances; see [strategy.Balancer]. That is
// unknown until the plugin has started.
func (a *Assignor) Balance(ctx context.Context, t *strategy.Table) (strategy.Balance, error) {
	b := strategy.Balance{Assignor: a.Name(), Of: strategy.BalancesUnknown}
	if !a.supervisor.says(ctx).policy.balance {
		return b, nil
	}
	if a.closed.Load() {
		return b, a.supervisor.fail("balance", ErrClosed)
	}
	ctx, cancel := context.WithTimeout(ctx, callTime(ctx, a.timeouts.call))
	defer cancel()
	request := &pluginproto.BalanceRequest{Group: wire.AssignRequest(t)}
	err := a.supervisor.call(ctx, "balance", func(ctx context.Context, c client) error {
		r, err := c.Balance(ctx, request)
		if err == nil {
			b.Of = printable(r.Of, nameSize)
			b.Weights = r.Weights
			b.Capacities = r.Capacities
		}
		return err
	})
	return b, err
}

// Constraints returns the plugin's constraints; see [strategy.Constrainer]. If
// the plugin states none, it returns at once and starts no process.
//
// Assign asks for the constraints first and remembers them, so they are known
// even if the plugin then crashes or hangs.
func (a *Assignor) Constraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	if !a.supervisor.says(ctx).policy.constraints {
		return strategy.Constraints{}, nil
	}
	if a.closed.Load() {
		return strategy.Constraints{}, a.supervisor.fail("constraints", ErrClosed)
	}
	key, err := a.keyOf(ctx, t)
	if err != nil {
		return strategy.Constraints{}, err
	}
	if c, ok := a.stated.find(key); ok {
		return c, nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTime(ctx, a.timeouts.call))
	defer cancel()
	c, err := a.callConstraints(ctx, t)
	if errors.Is(err, ErrBackoff) {
		a.supervisor.awaitBackoff(ctx) // unowned partitions would otherwise stay so
		c, err = a.callConstraints(ctx, t)
	}
	return c, err
}

// rememberConstraints precedes a call of Assign. It returns nil if the plugin
// states no constraints.
func (a *Assignor) rememberConstraints(ctx context.Context, t *strategy.Table) (*cachedConstraints, error) {
	if !a.supervisor.says(ctx).policy.confirmed {
		p, err := a.supervisor.acquire(ctx)
		if err != nil {
			return nil, err
		}
		a.supervisor.release(p)
	}
	if !a.supervisor.says(ctx).policy.constraints {
		return nil, nil
	}
	key, err := a.keyOf(ctx, t)
	if err != nil {
		return nil, err
	}
	c, err := a.callConstraints(ctx, t)
	if err != nil {
		return nil, err
	}
	return a.stated.add(key, c), nil
}

func (a *Assignor) callConstraints(ctx context.Context, t *strategy.Table) (stated strategy.Constraints, err error) {
	err = a.supervisor.call(ctx, "constraints", func(ctx context.Context, c client) (err error) {
		stated, err = askConstraints(ctx, c, t)
		return err
	})
	return stated, err
}

// askConstraints sends a Constraints request and decodes the response.
func askConstraints(ctx context.Context, c client, t *strategy.Table) (strategy.Constraints, error) {
	r, err := c.Constraints(ctx, &pluginproto.ConstraintsRequest{Group: wire.AssignRequest(t)})
	if err != nil {
		return strategy.Constraints{}, err
	}
	stated, err := wire.Constraints(t, r)
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrAnswer, err)
	}
	return stated, err
}

// awaitBackoff waits until the plugin may restart, if ctx lasts that long.
func (s *supervisor) awaitBackoff(ctx context.Context) {
	var until time.Time
	s.mu.Lock()
	if i := s.imageFor(ctx); i != nil {
		until = i.backoff.until
	}
	s.mu.Unlock()
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(until) {
		return
	}
	select {
	case <-time.After(time.Until(until)):
	case <-ctx.Done():
	}
}
