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
// OpenTelemetry. The conventions are not stable yet, but the compatibility
// promises in docs/releases.md cover this package.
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
// # Spans
//
//   - Each handler call for a record has a consumer span named "process TOPIC".
//     It is a child of the producer's span from the headers, and also links to
//     that span.
//   - Each handler call for a batch has a "process TOPIC" span without a
//     parent. It links to each record's producer span, with the record's
//     offset.
//   - A callback has an internal span without a parent: "assign", "revoke",
//     "lost", "prepare" or "discard".
//   - A commit has the client span "commit TOPIC", or "commit" for several
//     topics. Its parent is the span in the context of Commit. Automatic
//     commits and CommitAsync have no parent.
//
// Handlers and callbacks receive their span in the context. Record handlers
// also receive the producer's baggage, if the propagator reads it. If a header
// occurs twice, the last value wins. A span around Run becomes a link instead
// of a parent. A commit span includes retries and any wait for a rebalance or
// the coordinator.
//
// # Attributes
//
// Record keys and values are never recorded. Spans have these attributes:
//
//   - For all: messaging.system (kafka); messaging.consumer.group.name and
//     messaging.client.id if configured.
//   - For records and batches: messaging.operation.name and .type (process),
//     messaging.destination.name, messaging.destination.partition.id.
//   - For records: messaging.kafka.offset, messaging.message.body.size;
//     messaging.kafka.message.tombstone for tombstones.
//   - For batches: messaging.batch.message_count.
//   - For callbacks: assignkit.generation, assignkit.member.id,
//     assignkit.partition.count; assignkit.loss.reason on lost.
//   - For commits: messaging.operation.name (commit) and .type (settle),
//     assignkit.commit.automatic, assignkit.partition.count.
//   - For commits of one topic: messaging.destination.name.
//   - For commits of one partition: messaging.destination.partition.id,
//     assignkit.commit.offset (the next offset to read).
//   - For failures: error.type (the error's Go type, or panic), and an error
//     status with the message.
//
// The Prometheus labels group, client, topic and partition correspond to
// messaging.consumer.group.name, messaging.client.id,
// messaging.destination.name and messaging.destination.partition.id.
//
// # Limits
//
//   - With Poll, wrap your own function in t.Handler and call it for each
//     record.
//   - Offsets stored by consumer/transact or callbacks/sqlstate get no commit
//     span. There is no wrapper for transact.Handler or Sarama handlers.
//   - Use a batching span processor. Commit spans come from
//     consumer.CommitReturned events, and the consumer drops events once 10,000
//     are queued for a slow observer.
//   - The SDK keeps 128 links per span by default. Raise
//     OTEL_SPAN_LINK_COUNT_LIMIT for larger batches.
//   - A parent-based sampler lets producers decide which records are sampled.
//     For untrusted producers, use another sampler and disable baggage.
package tracing
