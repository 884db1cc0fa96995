package call

import (
	"context"
	"slices"
	"sync"
)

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
