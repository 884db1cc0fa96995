package host

import (
	"context"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/strategy"
)

// DefaultTimeout limits hooks and metadata lookups if no timeout is configured.
const DefaultTimeout = 5 * time.Second

// Options configure a [Member].
type Options struct {
	// Timeout limits an assignment, fallbacks included. If it is 0,
	// [strategy.FallbackAssignor.Timeout] applies.
	Timeout time.Duration
	// HookTimeout limits the wait for each hook of an assignor. The default is
	// Timeout, or else [DefaultTimeout].
	HookTimeout time.Duration
	// UserData is sent for an assignor without a UserData hook.
	UserData []byte
	// Signals, after [signals.Complete], makes the leader measure. If it is nil,
	// a [Result] lists the signals that the assignor names as missing.
	Signals *strategy.Signals

	// Logger receives the member's log messages, and those of the fallbacks
	// that have no logger of their own. The default is the first logger of a
	// fallback, or else slog.Default().
	Logger *slog.Logger
	// Call runs the application's code, and returns a panic as an error. The
	// default is [guard.Call].
	Call func(func() error) error
	Events

	// Native is true for package consumer. Only that client times handlers for
	// the load signals. It also runs another client's strategy with that
	// strategy's own user data, and lets it reject a group.
	Native bool
	// LoadReports reads all members' load reports. It is nil if the member does
	// not measure load.
	LoadReports func(context.Context) (workload.Reports, error)

	// The remaining fields are for the clients of [NewBlocking].

	Labels   map[string]string
	Capacity int32
	// Rack goes into the user data, and overrides the rack in the subscription.
	// Set it only for a client that cannot choose that one.
	Rack string
	// Conversion controls whether the broker may convert the group to the
	// consumer protocol. It is "auto" (or ""), "allow" or "refuse".
	Conversion string
	// Eager is true if the client always uses the eager protocol.
	Eager bool
	// Fix is advice, shown in warnings, on how the user can give the member a
	// [Client]. It is empty if the caller starts rebalances itself.
	Fix string
}

// Events are the notifications that a [Member] sends, besides logging them.
// Each may be nil. They must not block.
type Events struct {
	// OnLead gets the assignment in effect, or nil if another member has led.
	OnLead func(*strategy.Assignment)
	// OnFailure gets each failure of an assignor in a rebalance.
	OnFailure       func(strategy.Failure)
	OnMissingSignal func(MissingSignal)
	// OnSignalTrouble gets a nil error when the signal has recovered.
	OnSignalTrouble func(signal string, err error)

	// OnPluginProblem gets [ErrStarting] during the first start of an
	// assignor's plugins. It gets the start's error for as long as the member
	// would leave partitions unread as leader, and then nil.
	OnPluginProblem func(assignor string, err error)
	// OnSupplier is called when [Member.AwaitsSuppliers] may have changed.
	OnSupplier func()
}

// A Client gives a [Member] access to its Kafka client.
type Client struct {
	Group string
	// Rebalance asks for a rebalance, because of the assignment of a generation.
	// It must not block.
	Rebalance func(generation int32, cause rejoin.Cause, reason string)
	// Connect is called before lag or rate are first measured, and again after
	// an error, or after another member has led.
	Connect func() (Cluster, error)
	// Describe, if not nil, lets a follower judge an edit of a host's policy;
	// see [edit.Watch].
	Describe func(context.Context, *Host) (*edit.Description, error)

	// The remaining fields are for [Host.OnAssignment].

	Rack   string // the rack in the client's subscription
	Static bool
	Member func() (id string, generation int32) // nil if the client does not say
}
