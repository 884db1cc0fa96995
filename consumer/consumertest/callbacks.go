package consumertest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// A Subject is the application under test: its callbacks and optional hooks.
// Only Callbacks is required. Setting the hooks enables more checks.
type Subject struct {
	Callbacks callbacks.Callbacks

	// State reports whether the application holds state for p, such as a map
	// entry or an open file. The text result describes that state. The text
	// must be equal for equal states, and may be "" if the state is hard to
	// describe. State is called between callbacks, but a callback that was
	// abandoned after its context ended may still be running. State may include
	// what OnPrepare has loaded; the test then checks that OnDiscard drops that
	// data. If State is nil, the state checks are skipped. A State that never
	// reports any state is a fault.
	State func(p strategy.TopicPartition) (text string, kept bool)
	// Handle processes the record at offset, like the application's handler. It
	// is called in offset order for each owned partition, and may run during a
	// callback for other partitions. A reassigned partition resumes at its
	// committed offset, or at the start offset set by OnAssign, so offsets may
	// repeat. If Handle is nil, all records count as handled.
	Handle func(p strategy.TopicPartition, offset int64) error
	// Close, if set, is called at the end of each sequence of callbacks. An
	// error from Close is reported as a [Fault].
	Close func() error
}

// CallbackOptions configures the simulated consumer. The zero value suits most
// applications.
type CallbackOptions struct {
	// Commits should match the application's consumer.Config. With CommitAuto,
	// handled records are committed periodically and before each revocation.
	// With CommitManual, only the application commits.
	Commits consumer.CommitMode
	// MayFail allows callbacks to return errors even though their context is
	// still live. Set it if the test injects errors. All other rules still
	// apply.
	MayFail bool
	// Topics lists the topic names to use. The default is orders and payments.
	Topics []string
	// Patience is the timeout of each call's context. It is also how long a
	// call may take to return after its context ends. OnPrepare must return
	// within a fifth of Patience after its context ends. The default is five
	// seconds.
	Patience time.Duration
	// Seed seeds the generator of random callback sequences. The same seed,
	// including 0, always gives the same sequences.
	Seed uint64
}

// TestCallbacks checks callbacks with the default [CallbackOptions] and runs
// one subtest per rule. It runs many sequences of callbacks, and calls
// newSubject once for each sequence. The subjects must not share state.
// Applications that commit manually should use [Host.Commit].
//
// # Rules
//
// Each rule is a subtest:
//
//   - "panics" fails if a callback panics or exits its goroutine.
//   - "returns" fails if a callback misses its deadline, for example by waiting
//     for a record.
//   - "context" fails if a callback ignores a cancelled context.
//   - "errors" fails if a callback fails without cause, for example when a
//     partition comes back.
//   - "gone" fails if a callback keeps state for a revoked, lost or discarded
//     partition.
//   - "stays" fails if a callback changes a partition that is not in Added or
//     Removed.
//   - "outside" fails if a callback uses a partition that the member does not
//     own.
//   - "lost" fails if a callback commits in OnLost, or fails because it cannot.
//   - "commits" fails if a callback commits unhandled records, or moves an
//     offset backwards.
//   - "state" fails if a callback leaves committed records out of the saved
//     state, or saves a lost partition.
//   - "arguments" fails if a callback modifies its arguments.
//
// # Testing OnPrepare
//
// The same rules apply, except that a prepared partition may already have
// state. Let [Subject.State] report that state too, so that the test finds
// leaks. The test detects an OnAssign that works only after OnPrepare. It also
// detects an OnPrepare that commits or ignores an interruption. Finally, it
// detects prepared state that is reused by a later assignment or survives
// OnDiscard.
//
// An OnPrepare is interrupted by ErrAssigned, by ErrCalledOff or by its
// deadline. Calls for different partitions run concurrently with each other and
// with handlers, but not with other callbacks.
//
// The sequences have only one member, so no old owner changes the state between
// OnPrepare and OnAssign. To test that OnAssign catches up, run two members on
// a cluster, as examples/warmup does.
//
// # Simulated logs
//
// For ListOffsets and SetStart in TestCallbacks, a log begins at 0 and ends
// after the last handled record. Any time stands for its end.
func TestCallbacks(t *testing.T, newSubject func(h *Host) Subject) {
	t.Helper()
	CallbackOptions{}.Test(t, newSubject)
}

// CheckCallbacks is like [TestCallbacks] but needs no [testing.T]. It returns
// nil, or one [*Fault] per violation joined into a single error.
func CheckCallbacks(newSubject func(h *Host) Subject) error {
	return CallbackOptions{}.Check(newSubject)
}

// Test is [TestCallbacks] with options.
func (o CallbackOptions) Test(t *testing.T, newSubject func(h *Host) Subject) {
	t.Helper()
	found := newChecker(o, newSubject).all()
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			for _, f := range found[r.name] {
				t.Errorf("%s\n%s", r.explanation, f.Detail)
			}
		})
	}
}

// Check is [CheckCallbacks] with options.
func (o CallbackOptions) Check(newSubject func(h *Host) Subject) error {
	found := newChecker(o, newSubject).all()
	var errs []error
	for _, r := range rules {
		for _, f := range found[r.name] {
			errs = append(errs, f)
		}
	}
	return errors.Join(errs...)
}

// A Fault describes one violation of a callback rule.
type Fault struct {
	Rule   string // rule name, as in the subtests of [TestCallbacks]
	Detail string // what happened, and the sequence that led to it
}

func (f *Fault) Error() string {
	return f.Rule + ": " + strings.ReplaceAll(f.Detail, "\n", "\n\t")
}
