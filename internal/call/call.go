// Package call is the private contract between assignors and their hosts. A
// host's request reaches an assignor as the [Call] in its context, which passes
// through any wrapper. A built-in assignor describes itself with [Traits].
//
// Package strategy imports this one, so its types appear here as any.
package call

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// DefaultTimeout is the time that strategy.Fallback gives an assignor in a call
// without a deadline.
const DefaultTimeout = 5 * time.Second

// A Call holds what a host or a wrapper tells the assignors that it calls. The
// zero value is a plain call.
type Call struct {
	// Cooperative is true inside strategy.Cooperative. A partition without an
	// owner may then have been revoked in an earlier round, even without
	// Promises: other clients do not report what they expect.
	Cooperative bool
	// Promises says that an earlier round has chosen new owners for some
	// partitions. The assignor sees those as owned by them, so the group looks
	// stable although a rebalance is in progress.
	Promises bool
	// WithholdsLater says that the caller withholds moving partitions itself.
	WithholdsLater bool

	// Substitute, if not nil, gets each *strategy.FallbackAssignor that the
	// call reaches, and returns the one to run in its place. A host thereby
	// configures and observes a fallback that a wrapper hides.
	Substitute func(fallback any) any
	// FinalErrors says that the host uses no last resort after an error, so
	// that the report of a failure names none.
	FinalErrors bool
	// Judged is the policy whose edit this dry run judges, or nil. It must
	// return the errors that it would otherwise work around.
	Judged Policy
	// Eligibility, if not nil, asks one constrainer for its eligible members in
	// bulk.
	Eligibility *Eligibility

	excuse *atomic.Int32
	doubts *Doubts
	pins   *pin
}

// Eligibility receives all results of a constrainer's function Eligible, which
// saves a call for each subscriber of each partition.
type Eligibility struct {
	// Of is the constrainer that the host calls. No other may set the fields
	// below, as a wrapper may change the constraints that it gets.
	Of any

	Known bool
	Rows  []uint64 // as in weighted.Problem.Eligible, with bits only for subscribers
}

type key struct{}

// From returns the call of a context.
func From(ctx context.Context) Call {
	c, _ := ctx.Value(key{}).(Call)
	return c
}

// With returns a context in which change has been applied to the call.
func With(ctx context.Context, change func(*Call)) context.Context {
	c := From(ctx)
	change(&c)
	return context.WithValue(ctx, key{}, c)
}

type pin struct {
	owner, value any
	earlier      *pin
}

// Pin returns a context in which an assignor acts as a certain version or
// instance of itself. The owner identifies the assignor, and is comparable.
func Pin(ctx context.Context, owner, value any) context.Context {
	return With(ctx, func(c *Call) { c.pins = &pin{owner: owner, value: value, earlier: c.pins} })
}

// Pinned returns the value of the owner's latest [Pin], or nil.
func Pinned(ctx context.Context, owner any) any {
	for p := From(ctx).pins; p != nil; p = p.earlier {
		if p.owner == owner {
			return p.value
		}
	}
	return nil
}

// Doubts holds the first doubt of each kind about a policy. They belong to one
// preview, because previews may share an assignor.
type Doubts struct {
	mu           sync.Mutex
	kinds, texts []string
}

// CollectDoubts returns a context whose doubts go into the returned list.
func CollectDoubts(ctx context.Context) (context.Context, *Doubts) {
	list := &Doubts{}
	return With(ctx, func(c *Call) { c.doubts = list }), list
}

// AddDoubt adds a doubt, unless the list has one of its kind. It returns false
// if ctx collects no doubts; the caller then logs it.
func AddDoubt(ctx context.Context, kind, text string) bool {
	list := From(ctx).doubts
	if list == nil {
		return false
	}

	list.mu.Lock()
	defer list.mu.Unlock()
	if !slices.Contains(list.kinds, kind) {
		list.kinds = append(list.kinds, kind)
		list.texts = append(list.texts, text)
	}
	return true
}

// About returns the doubts so far, as doubts about the strategy spec.
func (d *Doubts) About(spec string) (doubts []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, text := range d.texts {
		doubts = append(doubts, "strategy "+spec+": "+text)
	}
	return doubts
}

// An Excuse says whether an assignor's constraints are all that may keep a
// partition from a member. Only the checks of strategytest ask.
type Excuse int32

// The excuses, in ascending order of strength.
const (
	// ExcuseNone means that the constraints have to explain it.
	ExcuseNone Excuse = iota
	// ExcuseUnknown means that a plugin may have reasons that it does not
	// state.
	ExcuseUnknown
	// ExcuseDeclined means that the function of strategy.Choose returned nil.
	ExcuseDeclined
)

// WatchExcuse returns a context for one call of Assign, and a function that
// returns the strongest excuse that the call has noted.
func WatchExcuse(ctx context.Context) (context.Context, func() Excuse) {
	noted := new(atomic.Int32)
	ctx = With(ctx, func(c *Call) { c.excuse = noted })
	return ctx, func() Excuse { return Excuse(noted.Load()) }
}

// NoteExcuse passes an excuse to [WatchExcuse], if ctx comes from it.
func NoteExcuse(ctx context.Context, excuse Excuse) {
	if noted := From(ctx).excuse; noted != nil && excuse > Excuse(noted.Load()) {
		noted.Store(int32(excuse))
	}
}
