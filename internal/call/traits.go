package call

import (
	"context"
	"log/slog"
	"time"
)

// A Describer is a built-in assignor or constrainer that has [Traits].
type Describer interface {
	HostTraits() Traits
}

// TraitsOf returns the traits of v itself, without those of an assignor that it
// wraps.
func TraitsOf(v any) Traits {
	if d, ok := v.(Describer); ok {
		return d.HostTraits()
	}
	return Traits{}
}

// Traits are what hosts know of a built-in type, beyond the public interfaces.
// All fields are optional.
type Traits struct {
	// KeepsConstraints is true of a constrainer that keeps its constraints by
	// construction, so its assignments need no check against them.
	KeepsConstraints bool
	// AddsCooperation is true of the wrapper that strategy.Cooperative puts
	// around an eager assignor.
	AddsCooperation bool
	// CallsFunction is true of the assignor that strategy.Choose makes of a
	// function. Advice for its author cannot speak of Assign.
	CallsFunction bool
	// RunsOnBroker is true of a model of a KIP-848 assignor, which never sees
	// revisions.
	RunsOnBroker bool

	// Fallback is the *strategy.FallbackAssignor itself. It shows one that a
	// wrapper embeds, as the inherited Unwrap passes over that.
	Fallback any
	// OnlyReads is the assignor itself, if it never modifies a group and runs
	// none of the application's code. It is not a bool, because a type that
	// embeds the assignor inherits its traits, and may have another Assign.
	OnlyReads any
	// ForeignName is the protocol name under which another client runs the
	// assignor.
	ForeignName string
	// AssignsExactlyAs is the strategy.Assignor or sarama.BalanceStrategy in a
	// wrapper that adds no policy and no signals to it.
	AssignsExactlyAs any

	// LogTo replaces the assignor's logger.
	LogTo func(*slog.Logger)
	// NamedTopics returns the topics that the policy names.
	NamedTopics func() []string
	// PrefersRacks reports whether the assignor reads the racks of partitions at
	// most for locality, so that an assignment without them is still right.
	PrefersRacks func() bool
	// NeedsSignal reports whether a constraint or a class fails in every group
	// that lacks the signal.
	NeedsSignal func(signal string) bool
	// LacksSignal reports whether the policy reads a value of the signal that a
	// *strategy.Group lacks, and has no default for it.
	LacksSignal func(ctx context.Context, group any, signal string) bool
	// MarkIntended marks the partitions that a constrainer means to leave
	// unread. It gets a *strategy.Group and a []strategy.Unassigned.
	MarkIntended func(ctx context.Context, group, unassigned any) error

	Policy Policy // of a rules file or a plugin
	Plugin Plugin
}

// A Policy can stay in use after its file has changed. Values are equal if they
// stand for the same assignor.
type Policy interface {
	// PolicyVersion implements strategy.Versioned.
	PolicyVersion() (version string, complete time.Time, refused error)
	// Pin returns the latest version and its signals. With a context from pin,
	// the assignor uses that version.
	Pin() (version string, signals []string, pin func(context.Context) context.Context)
}

// A Plugin is an assignor that runs in a process of its own.
type Plugin interface {
	// PluginName returns the name that the lock file lists.
	PluginName() string
	// Start starts the latest version, and waits for it.
	Start(context.Context) error
	// StartSupplier is like Start for the version that supplies user data,
	// which it returns. During an upgrade, that need not be the latest.
	StartSupplier(context.Context) (version string, err error)
	// Hooks reports which hooks have an effect.
	Hooks() (userData, onAssignment bool)
	// Flush waits for the OnAssignment calls, which work in the background.
	Flush(context.Context) error
	// Keep keeps a version running until release is called. A pin holds only
	// for so long. found is false if the version has ended.
	Keep(version string) (release func(), found bool)
}

// MarkIntended calls that function of the constrainer's traits, if it has one.
func MarkIntended(ctx context.Context, constrainer, group, unassigned any) error {
	if mark := TraitsOf(constrainer).MarkIntended; mark != nil {
		return mark(ctx, group, unassigned)
	}
	return nil
}
