package tracing

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// Callbacks wraps cb so that each call records a span named "assign", "revoke",
// "lost", "prepare" or "discard". Each span starts a new trace and is available
// from the callback's context. If cb is nil, the spans only record the
// assignment changes.
func (t *Tracer) Callbacks(cb callbacks.Callbacks) callbacks.Callbacks {
	if cb == nil {
		cb = callbacks.Funcs{}
	}
	traced := callbacks.Funcs{
		OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			return t.callback(ctx, "assign", change(a.Event, a.Added), func(ctx context.Context) error { return cb.Assigned(ctx, a) })
		},
		OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			return t.callback(ctx, "revoke", change(r.Event, r.Removed), func(ctx context.Context) error { return cb.Revoked(ctx, r) })
		},
		OnLost: func(ctx context.Context, l *callbacks.Loss) error {
			attrs := append(change(l.Event, l.Removed), reasonKey.String(string(l.Reason)))
			return t.callback(ctx, "lost", attrs, func(ctx context.Context) error { return cb.Lost(ctx, l) })
		},
	}
	if inner := callbacks.PreparerOf(cb); inner != nil {
		traced.OnPrepare = t.preparation("prepare", inner.Preparing)
		traced.OnDiscard = t.preparation("discard", inner.Discarded)
	}
	return wrapper{traced, cb}
}

// A wrapper shows a client the callbacks that it traces, which the client may
// refuse.
type wrapper struct {
	callbacks.Funcs
	inner callbacks.Callbacks
}

func (w wrapper) Unwrap() []callbacks.Callbacks { return []callbacks.Callbacks{w.inner} }

type prepareFunc = func(context.Context, *callbacks.Preparation) error

func (t *Tracer) preparation(name string, f prepareFunc) prepareFunc {
	return func(ctx context.Context, p *callbacks.Preparation) error {
		attrs := change(p.Event, strategy.ByTopic([]strategy.TopicPartition{p.Partition}))
		return t.callback(ctx, name, attrs, func(ctx context.Context) error { return f(ctx, p) })
	}
}

func (t *Tracer) callback(ctx context.Context, name string, attrs []attribute.KeyValue, f func(context.Context) error) error {
	ctx, links := detach(ctx)
	return t.within(ctx, name, f, trace.WithAttributes(attrs...), trace.WithLinks(links...))
}

// change returns the span attributes for an assignment change. It counts the
// partitions instead of listing them, because there may be many thousands.
func change(e callbacks.Event, partitions []strategy.TopicPartitions) []attribute.KeyValue {
	return []attribute.KeyValue{generationKey.Int(int(e.Generation)), memberKey.String(e.Member), partitionsKey.Int(strategy.Count(partitions))}
}
