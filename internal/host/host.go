// Package host runs an assignor for one member of a live group. The consumer,
// the wrapper, franzbalancer and assignctl serve all use a [Host], and add only
// what their Kafka client needs.
//
// A host has a member's part, which starts plugins and calls the hooks, and a
// leader's part, which turns a JoinGroup response into assignments. A member's
// hosts share a [Collector] of signals. An [Adapter] drives a host for a client
// other than the consumer. The subpackages have the details:
//
//   - describe finds out what an assignor consists of;
//   - round decides one round of a rebalance;
//   - edit runs the assignor between rebalances;
//   - signals stores measurements, and decides when they justify a rebalance;
//   - preview plays the members' part in a simulation;
//   - diagnose finds what an assignor lacks.
package host

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// Options configure a [Host].
type Options struct {
	// Timeout limits an assignment, fallbacks included. If it is 0,
	// [strategy.FallbackAssignor.Timeout] applies.
	Timeout time.Duration
	// Hooks runs the hooks. A member's hosts may share it.
	Hooks *Queue
	// Collector adds signals, and reports those that are missing. If it is nil,
	// a [Result] lists them as missing.
	Collector *Collector
	// UserData is sent for an assignor without a UserData hook.
	UserData []byte
	// RunsForeign is true if another client's strategy keeps its own user data
	// and its right to reject a group.
	RunsForeign bool

	// Log returns the logger.
	Log func() *slog.Logger
	// Limit, if not nil, says whether to log a problem that may recur, and with
	// which further attributes.
	Limit func() (attrs []any, ok bool)
	// Call runs the application's code, and returns a panic as an error.
	Call func(func() error) error
	// OnFailure, if not nil, gets each failure of an assignor in a rebalance.
	// It must not block.
	OnFailure func(strategy.Failure)
}

// A Host runs one assignor. It is safe for concurrent use.
type Host struct {
	Chain  *describe.Chain
	Format describe.Format

	opts   Options
	memory round.Memory
	inputs diagnose.Inputs
	splits diagnose.Splits
}

// New returns a host for an assignor.
func New(chain *describe.Chain, opts Options) *Host {
	h := &Host{Chain: chain, Format: describe.FormatOf(chain), opts: opts}
	// Other hosts wrap every assignor's user data in an envelope.
	h.Format.Raw = h.Format.Raw && opts.RunsForeign
	return h
}

// Name returns the protocol name.
func (h *Host) Name() string { return h.Format.Name }

// NewWatch returns a watch on the policy for one group. The policy is the part
// of an assignor that can be edited, such as a rules file. A watch tries each
// edit in a dry run before rebalances use it. The timeout is that of an
// assignment, and the attributes go into its log messages.
func (h *Host) NewWatch(timeout time.Duration, attrs ...any) *edit.Watch {
	watch := edit.NewWatch(h.Chain, timeout, func() *slog.Logger {
		return h.opts.Log().With(attrs...).With("assignor", h.Name())
	})

	// A negative HoldDown forbids rebalances for signals and for edits, so an
	// edit waits for the next rebalance.
	if c := h.opts.Collector; c != nil && c.opts.Signals.HoldDown < 0 {
		watch.SkipDryRuns()
	}
	return watch
}

// Signals returns the names of the signals that the assignor uses, with its
// latest policy or the one that the watch has accepted. The watch may be nil.
func (h *Host) Signals(watch *edit.Watch) (names []string) {
	h.Guard("listing an assignor's signals", func() error {
		names = slices.Clone(strategy.SignalsOf(h.Chain))
		return nil
	})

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
	if err := h.opts.Call(f); err != nil {
		h.report(slog.LevelError, operation+" failed", err)
	}
}

// report logs a problem that may recur, unless [Options.Limit] suppresses it.
// It adds the stack of a panic.
func (h *Host) report(level slog.Level, message string, err error) {
	var attrs []any
	if h.opts.Limit != nil {
		omitted, ok := h.opts.Limit()
		if !ok {
			return
		}
		attrs = omitted
	}

	attrs = append(attrs, "assignor", h.Name(), "error", err)
	if panicked, ok := errors.AsType[*strategy.PanicError](err); ok {
		attrs = append(attrs, "stack", string(panicked.Stack))
	}
	h.opts.Log().Log(context.Background(), level, message, attrs...)
}
