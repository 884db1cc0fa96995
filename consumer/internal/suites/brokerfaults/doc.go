// Package brokerfaults tests the consumer through its public API, against the
// failing cluster of internal/testkit/fakecluster. It has only tests.
//
// # Running the seeded test
//
//	go test ./consumer/internal/suites/brokerfaults -run Seeded -seeds 5000
//	go test ./consumer/internal/suites/brokerfaults -run Seeded -seed 17 -v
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
// of tune.Bubble shows both goroutines. The flag -refuse-silent makes dials to
// unresponsive addresses fail, which avoids the most common case.
package brokerfaults
