package optional

import (
	"context"
	"slices"
	"sync"
)

type doubtsKey struct{}

// A doubtList holds the first doubt of each kind.
type doubtList struct {
	mu           sync.Mutex
	kinds, texts []string
}

// CollectDoubts returns a context that collects an assignor's doubts about its own
// policy. They belong to one preview, because previews may share an assignor.
func CollectDoubts(ctx context.Context) context.Context {
	return context.WithValue(ctx, doubtsKey{}, &doubtList{})
}

// CollectsDoubts reports whether ctx comes from [CollectDoubts].
func CollectsDoubts(ctx context.Context) bool { return ctx.Value(doubtsKey{}) != nil }

// AddDoubt adds a doubt, unless ctx has one of its kind. It returns false if ctx
// collects no doubts; the assignor then logs it.
func AddDoubt(ctx context.Context, kind, text string) bool {
	list, ok := ctx.Value(doubtsKey{}).(*doubtList)
	if !ok {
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

// Doubts returns what ctx has collected, as doubts about the strategy spec.
func Doubts(ctx context.Context, spec string) (doubts []string) {
	list, ok := ctx.Value(doubtsKey{}).(*doubtList)
	if !ok {
		return nil
	}
	list.mu.Lock()
	defer list.mu.Unlock()
	for _, text := range list.texts {
		doubts = append(doubts, "strategy "+spec+": "+text)
	}
	return doubts
}
