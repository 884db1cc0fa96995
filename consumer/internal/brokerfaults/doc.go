// Package brokerfaults simulates a Kafka cluster that fails, and tests the
// consumer against it through the public API.
//
// The cluster runs on an in-memory network inside a testing/synctest bubble, so
// minutes of timeouts take milliseconds. Its brokers serve Metadata, Fetch,
// ListOffsets and OffsetForLeaderEpoch by the rules of Kafka's broker. Broker 0
// coordinates all groups, with the state machine of package coordinator or
// a small model of the consumer protocol. Tests write records with
// [Cluster.Produce]; there is no Produce request, so transactions hold only
// offsets.
//
// # Running the seeded test
//
//	go test ./consumer/internal/brokerfaults -run Seeded -seeds 5000
//	go test ./consumer/internal/brokerfaults -run Seeded -seed 17 -v
//
// TestSeeded runs a well-behaved application. In TestSeededApplication, the
// seed also chooses how the application uses the consumer and how it
// misbehaves.
//
// A seed fixes the settings and the schedule of faults. It does not fix the
// order in which goroutines run, so a failure may need -count to show again.
// With -seed, -v prints the members' logs too.
//
// # A test that hangs
//
// Virtual time stands still while any goroutine waits for a sync.Mutex. The
// test therefore hangs if one goroutine holds a mutex while it waits for an
// unresponsive broker, and another goroutine needs that mutex. The stack dump
// of -timeout shows both goroutines. The flag -refuse-silent makes dials to
// unresponsive addresses fail, which avoids the most common case.
package brokerfaults
