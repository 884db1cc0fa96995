package supervisor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/plugin/internal/logs"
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

func decodePolicy(response *pluginproto.DescribeResponse) policyDescription {
	policy := policyDescription{confirmed: true, constraints: response.GetConstraints(), balance: response.GetBalance()}
	for _, name := range response.GetInputs()[:min(len(response.GetInputs()), maxInputs)] {
		policy.inputs = append(policy.inputs, logs.Printable(name, nameSize))
	}
	return policy
}

// Inputs returns the inputs that the plugin reads; see [strategy.InputUser].
// They are known once the plugin has started.
func (a *Assignor) Inputs() []string {
	return slices.Clone(a.Supervisor.description(context.Background()).policy.inputs)
}

// Balance returns what the plugin balances; see [strategy.Balancer]. That is
// unknown until the plugin has started.
func (a *Assignor) Balance(ctx context.Context, table *strategy.Table) (strategy.Balance, error) {
	balance := strategy.Balance{Assignor: a.Name(), Of: strategy.BalancesUnknown}
	if !a.Supervisor.description(ctx).policy.balance {
		return balance, nil
	}
	if a.closed.Load() {
		return balance, a.Supervisor.fail("balance", pluginerr.ErrClosed)
	}

	ctx, cancel := context.WithTimeout(ctx, timeoutWithin(ctx, a.Timeouts.Call))
	defer cancel()

	request := &pluginproto.BalanceRequest{Group: wire.AssignRequest(table)}
	err := a.Supervisor.call(ctx, "balance", func(ctx context.Context, c wire.Client) error {
		response, err := c.Balance(ctx, request)
		if err == nil {
			balance.Of = logs.Printable(response.Of, nameSize)
			balance.Weights = response.Weights
			balance.Capacities = response.Capacities
			balance.Host = response.Host
			balance.Classes = response.Classes
		}
		return err
	})
	return balance, err
}

// Constraints returns the plugin's constraints. It prefers those that Assign
// has fetched for this group, as a fallback asks just after the plugin has
// failed.
func (a *Assignor) Constraints(ctx context.Context, table *strategy.Table) (strategy.Constraints, error) {
	if !a.Supervisor.description(ctx).policy.constraints {
		return strategy.Constraints{}, nil
	}
	if a.closed.Load() {
		return strategy.Constraints{}, a.Supervisor.fail("constraints", pluginerr.ErrClosed)
	}

	key, err := a.keyOf(ctx, table)
	if err != nil {
		return strategy.Constraints{}, err
	}
	if cached, ok := a.constraints.find(key); ok {
		return cached, nil
	}

	ctx, cancel := context.WithTimeout(ctx, timeoutWithin(ctx, a.Timeouts.Call))
	defer cancel()
	constraints, err := a.callConstraints(ctx, table)
	if errors.Is(err, pluginerr.ErrBackoff) {
		// The plugin has failed repeatedly, and its restart is delayed. Wait
		// for that, as a fallback without the constraints may leave unowned
		// partitions unread.
		a.Supervisor.awaitBackoff(ctx)
		constraints, err = a.callConstraints(ctx, table)
	}
	return constraints, err
}

// rememberConstraints fetches and caches the constraints before a call of
// Assign. It returns nil if the plugin states no constraints.
func (a *Assignor) rememberConstraints(ctx context.Context, table *strategy.Table) (*cachedConstraints, error) {
	// An older program may have written the lock file, so only a process can
	// say for certain whether there are constraints.
	if !a.Supervisor.description(ctx).policy.confirmed {
		if err := a.Supervisor.awaitStart(ctx); err != nil {
			return nil, err
		}
	}
	if !a.Supervisor.description(ctx).policy.constraints {
		return nil, nil
	}

	key, err := a.keyOf(ctx, table)
	if err != nil {
		return nil, err
	}
	constraints, err := a.callConstraints(ctx, table)
	if err != nil {
		return nil, err
	}
	cached := a.constraints.add(key, constraints)
	return cached, nil
}

// callConstraints asks the version that ctx pins, bypassing the cache.
func (a *Assignor) callConstraints(ctx context.Context, t *strategy.Table) (stated strategy.Constraints, err error) {
	err = a.Supervisor.call(ctx, "constraints", func(ctx context.Context, c wire.Client) (err error) {
		stated, err = askConstraints(ctx, c, t)
		return err
	})
	return stated, err
}

// askConstraints sends a Constraints request and decodes the response.
func askConstraints(ctx context.Context, c wire.Client, table *strategy.Table) (strategy.Constraints, error) {
	response, err := c.Constraints(ctx, &pluginproto.ConstraintsRequest{Group: wire.AssignRequest(table)})
	if err != nil {
		return strategy.Constraints{}, err
	}

	// ErrAnswer marks an invalid response, for which the process is replaced.
	stated, err := wire.Constraints(table, response)
	if err != nil {
		err = fmt.Errorf("%w: %w", pluginerr.ErrAnswer, err)
	}
	return stated, err
}

// awaitBackoff waits until the version that ctx pins may restart.
func (s *Supervisor) awaitBackoff(ctx context.Context) {
	var until time.Time
	s.mu.Lock()
	if img := s.imageFor(ctx); img != nil {
		until = img.backoff.until
	}
	s.mu.Unlock()

	// A wait that cannot succeed would only use up the caller's time.
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(until) {
		return
	}
	wait.Sleep(ctx, time.Until(until))
}

// maxCached is the number of Assign calls whose constraints are remembered.
const maxCached = 16

// A constraintCache holds the constraints that were fetched before the latest
// Assign calls. If Assign crashes or hangs, the fallback assignor needs them,
// and the plugin may be unable to respond by then. It is safe for concurrent
// use.
type constraintCache struct {
	mu      sync.Mutex
	entries []*cachedConstraints // newest first
}

type cachedConstraints struct {
	key         groupKey
	constraints strategy.Constraints
	assigned    atomic.Bool // Assign has succeeded
}

// A groupKey identifies a group and the version of the plugin that saw it. The
// hashes are of the encoded request, with and without the members' claims: the
// partitions that they own, release or expect.
type groupKey struct {
	image         *image
	whole         [sha256.Size]byte
	withoutClaims [sha256.Size]byte
}

// keyOf returns the cache key for a group and the version that ctx pins.
func (a *Assignor) keyOf(ctx context.Context, t *strategy.Table) (groupKey, error) {
	// By default, protobuf may encode equal maps in different orders.
	encoding := proto.MarshalOptions{Deterministic: true}
	request := wire.AssignRequest(t)
	whole, wholeErr := encoding.Marshal(request)

	// The second hash leaves out the members' claims; see
	// [constraintCache.find]. Clear them in a copy, as the group is the
	// caller's.
	group := *t.Group
	group.Members = slices.Clone(group.Members)
	for i := range group.Members {
		member := &group.Members[i]
		member.Owned = nil
		member.Releasing = nil
		member.Expecting = nil
	}
	unowned, err := strategy.Tabulate(&group)
	if err != nil {
		return groupKey{}, err
	}
	withoutClaims, err := encoding.Marshal(wire.AssignRequest(unowned))

	a.Supervisor.mu.Lock()
	version := a.Supervisor.imageFor(ctx)
	a.Supervisor.mu.Unlock()
	return groupKey{version, sha256.Sum256(whole), sha256.Sum256(withoutClaims)}, cmp.Or(wholeErr, err)
}

// add remembers a group's constraints, and drops the oldest entry if the cache
// is full.
func (c *constraintCache) add(key groupKey, constraints strategy.Constraints) *cachedConstraints {
	entry := &cachedConstraints{key: key, constraints: constraints}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = slices.Insert(c.entries[:min(len(c.entries), maxCached-1)], 0, entry)
	return entry
}

// find returns the constraints of a group. Without an exact match, it accepts
// an entry that differs only in the members' claims. A fallback needs that: its
// group may differ from the plugin's, to which [strategy.Cooperative] shows the
// partitions that are moving to a member as owned already.
//
// Constraints can depend on the claims. So an entry whose Assign has succeeded,
// and needed no fallback, must match exactly.
func (c *constraintCache) find(key groupKey) (strategy.Constraints, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	i := slices.IndexFunc(c.entries, func(e *cachedConstraints) bool { return e.key == key })
	if i < 0 {
		i = slices.IndexFunc(c.entries, func(e *cachedConstraints) bool {
			return e.key.image == key.image && e.key.withoutClaims == key.withoutClaims && !e.assigned.Load()
		})
	}

	if i < 0 {
		return strategy.Constraints{}, false
	}
	return c.entries[i].constraints, true
}
