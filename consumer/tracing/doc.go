// Package tracing records OpenTelemetry spans for a consumer's handlers,
// rebalance callbacks and commits:
//
//	t := tracing.New(tracing.Config{Group: cfg.Group})
//	cfg.Callbacks = t.Callbacks(cfg.Callbacks)
//	cfg.Observer = t.Observer(cfg.Observer) // commits
//	c, err := consumer.New(cfg)
//	...
//	err = c.Run(ctx, t.Handler(handle))
//
// A record's span continues the trace in the record's headers. Span names and
// attributes follow version 1.44.0 of OpenTelemetry's semantic conventions for
// messaging.
//
// The package is a separate module, so only programs that import it depend on
// OpenTelemetry. The conventions are not stable yet.
//
// Each wrapper can be used without the others. The handler and observer
// wrappers also work with a [consumer.Reader]. Shut the tracer provider down
// after Run returns, so that it exports the last commit's span. To build
// against a local clone of assignkit, replace both modules:
//
//	go mod edit -replace github.com/assignkit/assignkit=CLONE \
//	  -replace github.com/assignkit/assignkit/consumer/tracing=CLONE/consumer/tracing
//	go mod tidy
//
// [Tracer] lists the spans, their attributes and the limits.
package tracing
