// Package optional names the optional methods of assignors that have no public
// interface. Callers find them by type assertion, so a misspelt method would be
// ignored silently. Each implementation therefore asserts its interface at
// compile time. The package also has the options that pass through a context.
package optional

import (
	"context"
	"log/slog"
)

// A ConstraintKeeper is a strategy.Constrainer that keeps its constraints by
// construction, so its assignments need no check against them.
type ConstraintKeeper interface {
	KeepsConstraints()
}

// A ConstraintDelegator is an assignor whose constraints another value states.
// C is always strategy.Constrainer. It is a type parameter because package
// strategy imports this package.
type ConstraintDelegator[C any] interface {
	// ConstrainedBy returns nil if the assignor has no constraints.
	ConstrainedBy() C
}

// A TransparentWrapper is an assignor that adds no policy and no signals to the
// one that it wraps. The consumer looks through it to recognise a built-in
// strategy.
type TransparentWrapper interface {
	// AssignsExactlyAs returns the wrapped strategy.Assignor or
	// sarama.BalanceStrategy.
	AssignsExactlyAs() any
}

// A LoggerSetter is an assignor whose host can replace its logger.
type LoggerSetter interface {
	LogTo(logger *slog.Logger)
}

// A PolicyPinner is an assignor that can go on using a policy after its file has
// changed. Unless it is a [PolicyKeeper], it logs a file that it refuses.
type PolicyPinner interface {
	PinPolicy() (version string, signals []string, pin func(context.Context) context.Context)
}

// A PolicyKeeper is a [PolicyPinner] whose versions are processes. A pin holds only
// while a host keeps its version.
type PolicyKeeper interface {
	KeepPolicy(version string) (release func(), found bool)
}

// A Flusher is an assignor whose OnAssignment works in the background.
type Flusher interface {
	Flush(ctx context.Context) error
}

// A TopicNamer is an assignor whose policy is about topics that it names.
type TopicNamer interface {
	NamedTopics() []string
}

// A Function is the assignor that strategy.Choose makes of a function. Advice for
// its author cannot speak of Assign.
type Function interface {
	CallsFunction()
}

// An IntentMarker is a strategy.Constrainer that knows which partitions it means
// to leave unread. G is always *strategy.Group, and U strategy.Unassigned.
type IntentMarker[G, U any] interface {
	MarkIntended(ctx context.Context, g G, unassigned []U) error
}

// MarkIntended calls that method of the constrainer, if it has one.
func MarkIntended[G, U any](ctx context.Context, constrainer any, g G, unassigned []U) error {
	marker, ok := constrainer.(IntentMarker[G, U])
	if !ok {
		return nil
	}
	return marker.MarkIntended(ctx, g, unassigned)
}
