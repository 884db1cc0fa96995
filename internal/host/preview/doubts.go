package preview

import (
	"context"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// A doubt is a remark in a preview's report that its result may not hold in a
// live group. One about a hook has the hook's name between these strings, and
// then the error.
const (
	beforeHook = "its hook "
	afterHook  = " failed: "
)

// DoubtKey returns a doubt without the error of a failed hook. That error may
// differ from run to run, although the fault is the same.
func DoubtKey(doubt string) string {
	if !strings.Contains(doubt, beforeHook) {
		return doubt
	}
	key, _, _ := strings.Cut(doubt, afterHook)
	return key
}

// Reruns returns a context for further runs of a strategy, and a function that
// lists their doubts except the known ones. A hook may fail only under another
// protocol, for example.
func Reruns(ctx context.Context, spec string, known []string) (context.Context, func() []string) {
	ctx, doubts := call.CollectDoubts(ctx)
	isKnown := func(text string) bool {
		return slices.ContainsFunc(known, func(k string) bool { return DoubtKey(k) == DoubtKey(text) })
	}
	return ctx, func() []string { return slices.DeleteFunc(doubts.About(spec), isKnown) }
}

// doubt reports a hook's failure as a doubt, or logs it if ctx collects none.
func (h *Hooks) doubt(ctx context.Context, hook, operation string, err error) {
	if err == nil {
		return
	}

	collected := call.AddDoubt(ctx, beforeHook+hook, beforeHook+hook+afterHook+err.Error())
	if !collected {
		h.warn(operation, err)
	}
}

// Finish runs the hooks that follow the last assignment, as live members do, so
// that their failures show. Without it, they would run only if another
// rebalance followed.
func (h *Hooks) Finish(ctx context.Context, members []strategy.Member) error {
	if !h.Exist() {
		return nil
	}

	for i := range members {
		err := h.finish(ctx, &members[i])
		if err != nil {
			return err
		}
	}
	return nil
}

// finish makes sure that one member's last assignment reaches OnAssignment. It
// then calls the UserData hook, if there is one, and discards the data: only a
// failure matters.
//
// If members share one instance of the assignor, [Hooks.Receive] has only
// stored the assignment. The member's turn delivers it: takeTurn locks the
// instance and calls OnAssignment. A member's own instance has the assignment
// already, so its turn does nothing.
func (h *Hooks) finish(ctx context.Context, m *strategy.Member) error {
	if h.provides { // the assignor has the UserData hook
		_, err := h.UserData(ctx, m) // takes the turn first
		return err
	}

	// Take the turn only for its call of OnAssignment.
	own, err := h.member(ctx, m)
	if err != nil {
		return err
	}
	return h.takeTurn(ctx, own, nil)
}
