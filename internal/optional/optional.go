// Package optional names the optional methods of assignors that have no public
// interface. Callers find them by type assertion, so a misspelt method would be
// ignored silently. Each implementation therefore asserts its interface at
// compile time.
package optional

import "log/slog"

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

// A LoggerSetter is an assignor whose host can replace its logger.
type LoggerSetter interface {
	LogTo(logger *slog.Logger)
}
