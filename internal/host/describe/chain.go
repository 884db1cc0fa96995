package describe

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// maxDepth bounds a path through wrappers and fallbacks, so that a cycle cannot
// cause a hang.
const maxDepth = 100

// A Chain describes an assignor with its wrappers and fallbacks, and runs it.
// It holds the structure, but no answer that an edit could change. It does not
// change, and is safe for concurrent use.
//
// The assignor runs as its author composed it. A host changes only the fields
// of its fallbacks, in copies that [call.Call.Substitute] puts in their place.
type Chain struct {
	// Links are the assignors that are tried, in order.
	Links []Link

	// root and the keys of copies are the original fallbacks, which are never
	// modified. They identify a fallback in all chains derived from this one.
	root    *fallback
	copies  map[*fallback]*fallback // what runs in each one's place; itself until a chain is derived
	sources func() []Source         // computed once, on first use
}

type fallback = strategy.FallbackAssignor

// A Link is one of the assignors that a chain tries.
type Link struct {
	// Assignor is the link with the wrappers that are inside its fallback.
	Assignor strategy.Assignor

	// parts are its wrappers, the assignor in them, and constrainers that are
	// options of those. Wrappers around a fallback belong to its first link.
	parts []any
	route []Position // from the root
}

// A Position is a place in one of a chain's fallbacks.
type Position struct {
	in    *fallback
	index int // 0 for First
}

// Assignor describes an assignor. It returns a [Chain] unchanged.
func Assignor(a strategy.Assignor) *Chain {
	if c, ok := a.(*Chain); ok {
		return c
	}

	c := &Chain{copies: map[*fallback]*fallback{}}
	c.root = rootOf(a)
	c.walk(c.root, Link{}, 0)
	c.sources = sync.OnceValue(c.findSources)
	return c
}

// rootOf returns the fallback that validates all of a's results: a itself, or a
// new one around it. It turns Cooperative(Fallback(x, y)) into
// Fallback(Cooperative(x), y), which makes y cooperative too. Each assignor
// then withholds by its own units.
func rootOf(a strategy.Assignor) *fallback {
	if f, ok := a.(*fallback); ok {
		return f
	}
	if f, ok := WithoutCooperative(a).(*fallback); ok {
		own := *f
		own.First = strategy.Cooperative(f.First)
		return &own
	}
	return strategy.Fallback(a)
}

// WithoutCooperative undoes [strategy.Cooperative] for an eager assignor.
func WithoutCooperative(a strategy.Assignor) strategy.Assignor {
	if call.TraitsOf(a).AddsCooperation {
		return a.(strategy.Wrapper).Unwrap()
	}
	return a
}

// walk unwraps a, and adds its links to the chain. link has the parts and the
// route that surround a. A fallback branches into a link for each of its
// assignors. One that was met before does not, as it may contain itself.
func (c *Chain) walk(a strategy.Assignor, link Link, depth int) {
	for ; a != nil && depth < maxDepth; a, depth = unwrap(a), depth+1 {
		link.parts = append(link.parts, a)
		// Unlike a type assertion, the trait also finds a fallback that a
		// wrapper embeds.
		if f, ok := call.TraitsOf(a).Fallback.(*fallback); ok && c.copies[f] == nil {
			c.walkFallback(f, link, depth+1)
			return
		}
		if option := constrainerOption(a); option != nil {
			link.parts = append(link.parts, option)
		}
	}
	c.Links = append(c.Links, link)
}

// walkFallback adds the links of each of f's assignors. The wrappers around f
// go to the first alone, so that their plugins and policies are listed once.
func (c *Chain) walkFallback(f *fallback, outer Link, depth int) {
	c.copies[f] = f
	for i, a := range assignorsOf(f) {
		link := Link{Assignor: a, route: append(slices.Clip(outer.route), Position{f, i})}
		if i == 0 {
			link.parts = outer.parts
		}
		c.walk(a, link, depth)
	}
}

func assignorsOf(f *fallback) []strategy.Assignor {
	return append([]strategy.Assignor{f.First}, f.Then...)
}

func unwrap(a strategy.Assignor) strategy.Assignor {
	if w, ok := a.(strategy.Wrapper); ok {
		return w.Unwrap()
	}
	return nil
}

// constrainerOption returns the constrainer in an option of a, such as sticky's
// Within, or nil; see [strategy.ConstrainerOf].
func constrainerOption(a strategy.Assignor) strategy.Constrainer {
	if d, ok := a.(interface{ ConstrainedBy() strategy.Constrainer }); ok {
		return d.ConstrainedBy()
	}
	return nil
}

// Name returns the protocol name.
func (c *Chain) Name() string { return c.Root().Name() }

// Unwrap implements [strategy.Wrapper].
func (c *Chain) Unwrap() strategy.Assignor { return c.Root() }

// Root returns the outermost fallback. The caller must not change it.
func (c *Chain) Root() *strategy.FallbackAssignor { return c.copies[c.root] }

// Logger returns the first logger that one of the chain's fallbacks has, or
// nil.
func (c *Chain) Logger() (logger *slog.Logger) {
	for _, link := range c.Links {
		for _, p := range link.route {
			logger = cmp.Or(logger, c.copies[p.in].Logger)
		}
	}
	return logger
}
