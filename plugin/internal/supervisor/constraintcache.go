package supervisor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	"github.com/assignkit/assignkit/strategy"
)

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
// an entry that differs only in the members' claims, unless its Assign
// succeeded. After a failed Assign the claims may differ, because
// [strategy.Cooperative] shows promised partitions as owned.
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
