package host

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// A Host runs one assignor of a [Member]. It is safe for concurrent use.
type Host struct {
	Member *Member
	Chain  *describe.Chain
	Format describe.Format
	// Cooperative is true if the assignor rebalances cooperatively.
	Cooperative bool

	hooks    *Queue
	watch    atomic.Pointer[edit.Watch] // nil without a client
	starting atomic.Bool                // the plugin that supplies the user data is in its first start
	memory   round.Memory
	inputs   diagnose.Inputs
	splits   diagnose.Splits
	joins    joinState
}

func newHost(m *Member, chain *describe.Chain) *Host {
	h := &Host{Member: m, hooks: m.hooks, Chain: chain, Format: describe.FormatOf(chain)}
	h.Cooperative = strategy.ProtocolOf(chain) == strategy.ProtocolCooperative
	h.joins.previous.Generation = strategy.NoGeneration

	if !m.opts.Native {
		h.Format.Raw = false // these clients wrap every assignor's user data in an envelope

		// They also ask each assignor separately. In one queue, a slow hook of an
		// assignor that is only offered would cost the chosen one its user data.
		h.hooks = &Queue{Timeout: m.hooks.Timeout, Log: m.Logger}
	}
	return h
}

// Name returns the protocol name.
func (h *Host) Name() string { return h.Format.Name }

// Watch returns the watch on the assignor's policy. It returns nil, on which
// most methods do nothing, if the member has no client.
func (h *Host) Watch() *edit.Watch { return h.watch.Load() }

// AwaitPolicy waits briefly for a policy file that may be half written, which
// must not decide an assignment.
func (h *Host) AwaitPolicy(ctx context.Context) {
	h.Watch().AwaitComplete(ctx, cmp.Or(h.Member.opts.Timeout, DefaultTimeout))
}

// Logger returns the member's logger, with the assignor's name.
func (h *Host) Logger() *slog.Logger { return h.Member.Logger().With("assignor", h.Name()) }

// NewWatch returns a watch on the policy for one group. The policy is the part
// of an assignor that can be edited, such as a rules file. A watch tries each
// edit in a dry run before rebalances use it. The timeout is that of an
// assignment, and the attributes go into its log messages.
func (h *Host) NewWatch(timeout time.Duration, attrs ...any) *edit.Watch {
	watch := edit.NewWatch(h.Chain, timeout, func() *slog.Logger { return h.Logger().With(attrs...) })

	// A negative HoldDown forbids rebalances for signals and for edits, so an
	// edit waits for the next rebalance.
	if c := h.Member.collector; c != nil && c.opts.Signals.HoldDown < 0 {
		watch.SkipDryRuns()
	}
	return watch
}

// Signals returns the names of the signals that the assignor uses, with its
// latest policy or the one that the watch has accepted. The watch may be nil.
func (h *Host) Signals(watch *edit.Watch) (names []string) {
	h.Contain("listing an assignor's signals", func() { names = slices.Clone(strategy.SignalsOf(h.Chain)) })

	// Rounds use the accepted policy while an edit is pending or rejected, so
	// its signals must still be measured.
	for _, signal := range watch.Signals() {
		if !slices.Contains(names, signal) {
			names = append(names, signal)
		}
	}
	return names
}

// Guard calls the application's code, and logs its error or panic.
func (h *Host) Guard(operation string, f func() error) {
	if err := h.Member.opts.Call(f); err != nil {
		h.report(slog.LevelError, operation+" failed", err)
	}
}

// Contain calls application code that returns no error, and logs its panic.
func (h *Host) Contain(operation string, f func()) {
	h.Guard(operation, func() error {
		f()
		return nil
	})
}

// report logs a problem that may recur, within the member's limit. It adds the
// stack of a panic.
func (h *Host) report(level slog.Level, message string, err error) {
	attrs, ok := h.Member.logLimit.Allow()
	if !ok {
		return
	}

	attrs = append(attrs, "error", err)
	if panicked, ok := errors.AsType[*strategy.PanicError](err); ok {
		attrs = append(attrs, "stack", string(panicked.Stack))
	}
	h.Logger().Log(context.Background(), level, message, attrs...)
}
