package preview

import (
	"context"
	"strings"

	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

// A doubt about a hook has the hook's name between these, and then the error.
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

// doubt reports a hook's failure as a doubt, or logs it if ctx collects none.
func (h *Hooks) doubt(ctx context.Context, hook, operation string, err error) {
	if err == nil {
		return
	}

	collected := optional.AddDoubt(ctx, beforeHook+hook, beforeHook+hook+afterHook+err.Error())
	if !collected {
		h.warn(operation, err)
	}
}

// Finish runs the hooks that follow the last assignment, as live members do.
// Without it, they would run only if another rebalance followed.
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

func (h *Hooks) finish(ctx context.Context, m *strategy.Member) error {
	if h.provides {
		_, err := h.UserData(ctx, m)
		return err
	}

	// A shared instance gets the assignment only in the member's turn.
	own, err := h.member(ctx, m)
	if err != nil {
		return err
	}
	release, err := h.takeTurn(ctx, own)
	if err != nil {
		return err
	}
	release()
	return nil
}
