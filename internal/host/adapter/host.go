// Package adapter is the blocking form of a [host.Host], for another Kafka
// client under the classic group protocol. Its [Host] writes the same user data
// as a consumer.Consumer. The different clients can therefore share a group,
// and any of them can lead it.
//
// As leader, a Host respects members' labels, capacities, draining flags and
// hand-overs in progress. It blocks conversion to the consumer protocol if a
// member asks for that. It sends each static member a checksum of that member's
// metadata. It does not measure signals such as lag, and does not announce or
// postpone partition moves.
package adapter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/strategy"
)

// DefaultTimeout limits assignor hooks and metadata lookups if no
// timeout is configured.
const DefaultTimeout = 5 * time.Second

// ErrSticky means that labels or a capacity are set under the protocol name
// "sticky", whose user data cannot carry them.
var ErrSticky = errors.New(`the protocol name "sticky" has no room for labels or a capacity; ` +
	"use another assignor, such as sticky?cooperative")

// Options configures a [Host].
type Options struct {
	Labels   map[string]string
	Capacity int32
	// Rack goes into the user data, and overrides the rack in the subscription.
	// Set it only for a client that cannot choose that one.
	Rack string
	// Timeout limits an assignment, fallbacks included, and each assignor hook.
	// If it is 0, [strategy.FallbackAssignor.Timeout] applies to assignments.
	Timeout time.Duration
	// Logger receives the host's log messages. The default is the
	// FallbackAssignor's logger, or slog.Default() if that is not set.
	Logger *slog.Logger
	// Conversion controls whether the broker may convert the group to the
	// consumer protocol. It is "auto" (or ""), "allow" or "refuse".
	Conversion string
	// Fix is advice, shown in warnings, on how the user can start a rebalance
	// when the host cannot. It is empty if the caller starts such rebalances
	// itself.
	Fix string
	// Eager is true if the client always uses the eager protocol.
	Eager bool
}

// A Host runs an assignor for one member. It is safe for concurrent use.
type Host struct {
	core     *host.Host
	hooks    host.Queue
	name     string
	protocol strategy.Protocol
	opts     Options
	client   atomic.Pointer[Client]
	watch    atomic.Pointer[edit.Watch] // nil without a client
	restart  sync.Once
	// starting is true from StartPlugins until the first join.
	starting atomic.Bool
	// outdated is true from a restart with other settings until the next
	// assignment.
	outdated atomic.Bool

	mu       sync.Mutex
	topics   []string          // subscribed topics at the last join, sorted
	previous protocol.Previous // the member's last assignment
	supplied []byte            // the latest valid result of the UserData hook
}

// New returns a host for the assignor.
func New(a strategy.Assignor, o Options) (*Host, error) {
	switch conversion, known := protocol.Conversions[cmp.Or(o.Conversion, "auto")]; {
	case a == nil:
		return nil, errors.New("the assignor is nil")
	case !known:
		return nil, fmt.Errorf(`invalid Conversion %q; use "auto", "allow" or "refuse"`, o.Conversion)
	case conversion == protocol.ConversionAllowed && a.Name() == protocol.StickyName:
		return nil, errors.New(`the protocol name "sticky" cannot allow conversion; use sticky?cooperative`)
	case o.Timeout < 0:
		return nil, fmt.Errorf("the timeout %v is negative", o.Timeout)
	case a.Name() == protocol.StickyName && (len(o.Labels) > 0 || o.Capacity > 1 || o.Rack != ""):
		return nil, ErrSticky
	}

	chain := describe.Assignor(a)
	preferred := o.Logger
	o.Logger = cmp.Or(preferred, chain.Logger())
	chain = chain.With(func(f *strategy.FallbackAssignor) { f.Logger = cmp.Or(preferred, f.Logger, o.Logger) })

	o.Labels = maps.Clone(o.Labels)
	h := &Host{name: a.Name(), protocol: strategy.ProtocolOf(a), opts: o}
	h.hooks.Timeout, h.hooks.Log = cmp.Or(o.Timeout, DefaultTimeout), h.Logger
	h.core = host.New(chain, host.Options{Hooks: &h.hooks, Log: h.Logger, Call: guard.Call})
	h.previous.Generation = strategy.NoGeneration

	// A trial encoding checks the labels, capacity and rack once, so that no
	// join fails on them.
	if _, err := h.description().AppendBinary(nil); err != nil {
		return nil, errors.Unwrap(err)
	}
	return h, nil
}

// StartPlugins starts the assignor's plugins in the background, so that a
// broken one is logged before the member leads.
func (h *Host) StartPlugins() {
	if !h.core.HasPlugins() {
		return
	}

	h.starting.Store(true)
	go func() {
		ctx := context.Background() // closing a plugin ends its start
		_, err := h.core.StartPlugins(ctx)
		if err != nil {
			h.core.ReportStartFailure(ctx, err)
		}
	}()
}

// Core returns the host that h adapts.
func (h *Host) Core() *host.Host { return h.core }

// Name returns the protocol name.
func (h *Host) Name() string { return h.name }

// Cooperative reports whether the assignor rebalances cooperatively.
func (h *Host) Cooperative() bool { return h.protocol == strategy.ProtocolCooperative }

// Logger returns the logger in use.
func (h *Host) Logger() *slog.Logger { return cmp.Or(h.opts.Logger, slog.Default()) }

// Skipped logs that err caused a part of the user data to be left out. It does
// nothing if err is nil.
func (h *Host) Skipped(part string, err error) {
	if err != nil {
		h.Logger().Warn("skipping invalid user data", "assignor", h.name, "part", part, "error", err)
	}
}
