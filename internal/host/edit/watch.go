package edit

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// watchInterval is the time between two looks at a policy's version.
const watchInterval = 500 * time.Millisecond

// A Watch runs a member's assignor between rebalances: to judge an edited
// policy, to retry a failed assignor, and to see what new signals would move.
// It runs one such dry run at a time, and none while an earlier call of Assign
// hangs. Only the leader asks for rebalances, so a group does not flap while a
// file reaches its members one by one.
//
// A Watch is safe for concurrent use. Except for Check, Prepare and
// SkipDryRuns, its methods do nothing if it is nil.
type Watch struct {
	// Describe returns the stable group, so that a follower can judge an edit.
	// If it is nil or returns ErrNoGroup, a follower accepts every edit. Set it
	// before the first call of a method.
	Describe func(context.Context) (*Description, error)
	// CheckSignals, if not nil, may reject an edit for the signals that it names.
	// A member must not run on with a policy that it would refuse at a restart.
	CheckSignals func(names []string) error

	chain   *describe.Chain
	timeout time.Duration
	log     func() *slog.Logger
	wake    wait.Signal

	mu      sync.Mutex // guards all fields below; it is never held during a dry run
	edits   edits
	keeping bool   // between Keep and Release
	release func() // releases the accepted plugins

	// The assignment in effect. Dry runs that confirm it update these fields.
	// Each rebalance replaces lead, so a dry run that began with another is stale.
	lead     *Lead              // nil on a follower, and during a rebalance
	joining  bool               // from Joining or Unused until Assigned
	failures []strategy.Failure // of the assignors before the one that decided; nil on a follower
	unread   error              // lists the partitions that it leaves unread by mistake

	// calls counts the dry runs' calls of Assign that have not returned. Each
	// assignment and each version gets a new counter, so that a call that hangs
	// for ever does not block their dry runs too.
	calls  *atomic.Int32
	cancel context.CancelFunc // ends a running dry run

	// These schedule the retries of a failed assignor. backoff is the wait for
	// the first, and grows with each rebalance in which the assignor fails. That
	// limits the rebalances caused by one that succeeds only in dry runs. pause
	// starts at backoff, and grows with each retry that fails.
	backoff, pause time.Duration
	retryAt        time.Time

	measured  bool      // signals have new values since the last Check
	signalsAt time.Time // the earliest dry run for signals; zero until one times out
}

// A Description is a stable group, and the partitions that its leader has
// assigned.
type Description struct {
	Group    *strategy.Group
	Assigned []strategy.TopicPartitions
}

// A Lead is an assignment that this member has computed, and that is in effect.
type Lead struct {
	Decision *round.Decision
	// Next returns a round of the group as it is now. The assignor is set
	// later.
	Next func(context.Context) *round.Round
	// Rebalance asks for a rebalance, because of an edit.
	Rebalance func(reason string)
	// Confirm, if not nil, is called if the policy for which Next was last
	// called keeps the assignment. It must not call the watch.
	Confirm func()
	// Recovered asks for a rebalance once a failed assignor works again. If it
	// is nil, the assignor is not retried.
	Recovered func()
	// Signals, if not nil, follows [Watch.Measured]. It may call try, which
	// returns nil if an assignor fails that works for the assignment in effect.
	Signals func(ctx context.Context, try func(context.Context, *round.Round) *round.Decision)
}

// NewWatch returns a watch. The timeout is that of the whole chain in a round,
// or 0 for none.
func NewWatch(chain *describe.Chain, timeout time.Duration, log func() *slog.Logger) *Watch {
	w := &Watch{
		chain: chain, timeout: timeout, log: log, wake: wait.NewSignal(), calls: new(atomic.Int32),
		cancel: func() {}, release: func() {},
	}
	w.edits = newEdits(w.read())
	return w
}

// SkipDryRuns leaves each edit to the next rebalance, which then uses it. Call
// it before any other method.
func (w *Watch) SkipDryRuns() { w.edits.unjudged = true }

func (w *Watch) read() version { return versionOf(w.chain) }

// inUse returns the version that a round would use: the accepted one if that
// can be pinned, and otherwise the latest, of which it has only the name.
func (w *Watch) inUse() version {
	w.mu.Lock()
	v, pinned := w.edits.accepted, w.edits.pins()
	w.mu.Unlock()

	if !pinned {
		return version{name: w.read().name}
	}
	return v
}

// Pin returns a context with which the assignors use the accepted policy.
func (w *Watch) Pin(ctx context.Context) context.Context {
	if w == nil {
		return ctx
	}
	v := w.inUse()
	return v.pin(ctx)
}

// Signals returns the signals of the accepted policy, which an edit may no
// longer name. It returns nil if rounds use the latest policy, as the assignor
// itself names those.
func (w *Watch) Signals() []string {
	if w == nil {
		return nil
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.edits.pins() {
		return nil
	}

	var names []string
	for _, p := range w.edits.accepted.parts {
		names = append(names, p.signals...)
	}
	return names
}

// A Status describes a member's policy. It has the fields of
// consumer.PolicyStats.
type Status struct {
	Version, Decided string
	Err              error
}

// An InUseError says that the policy in use fails or leaves partitions unread.
// Nothing was rejected.
type InUseError struct{ Err error }

func (e InUseError) Error() string { return e.Err.Error() }
func (e InUseError) Unwrap() error { return e.Err }

// Status returns the status, or nil if the policy cannot change.
func (w *Watch) Status() *Status {
	if w == nil {
		return nil
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	e := &w.edits
	if e.seen.name == "" && e.seen.refused == nil {
		return nil
	}

	// An error about the latest version comes first. Decided is empty if a
	// fallback has assigned.
	s := &Status{Version: e.seen.name, Decided: e.decided, Err: cmp.Or(e.seen.refused, e.rejected.err(e.seen))}
	if len(w.failures) > 0 {
		s.Decided = ""
	}

	// A fault of the policy in use is shown unless an edit that may correct it
	// is on its way. There is none if the latest version has decided, or if its
	// dry run has rejected it. A rejection for topics that nobody subscribes to
	// any more has no error of its own, so s.Err does not reveal it.
	fault := cmp.Or(failureOf(w.failures), w.unread)
	if s.Err == nil && fault != nil && (e.seen.name == e.decided || len(e.rejected) > 0) {
		s.Err = InUseError{fault}
	}
	return s
}

// Reported returns the version that the member reports when it joins: the
// latest one, unless it keeps another in its place. It is "" if the policy
// cannot change.
func (w *Watch) Reported() string {
	if w == nil {
		return ""
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	return w.edits.reported()
}

// Joining ends the dry runs. Call it when a rebalance begins.
func (w *Watch) Joining() {
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.lead, w.joining = nil, true
	w.cancel()
}

// Unused records a rebalance in which the group has chosen another assignor. No
// dry run can judge an edit then, so edits wait until the group chooses this
// assignor again.
func (w *Watch) Unused() {
	if w == nil {
		return
	}

	w.Joining()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.edits.noteFollowed()
	w.failures, w.unread = nil, nil
}

// Assigned records the outcome of a rebalance, and cancels the dry run that
// began before it. l is nil if another member has led. If an assignor has
// failed, Assigned schedules its first retry.
func (w *Watch) Assigned(l *Lead) {
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.wake.Notify()
	w.cancel()

	w.lead = l
	w.joining = false
	// With a new counter, a call that still hangs blocks no later dry run.
	w.calls = new(atomic.Int32)
	w.signalsAt, w.measured = time.Time{}, false

	if l == nil {
		w.edits.noteFollowed()
		w.failures, w.unread = nil, nil
		return
	}

	w.edits.noteLed(l.Decision.Version)
	w.recordLocked(l.Decision)
	if len(w.failures) == 0 {
		w.backoff = 0
		return
	}

	w.backoff = min(max(2*w.backoff, minRetry), maxRetry)
	w.pause = w.backoff
	w.retryAt = time.Now().Add(w.pause)
}

// recordLocked notes what is wrong with the assignment in effect. It leaves out
// partitions that are unread only because all their eligible members are
// draining, which is no fault of the policy.
func (w *Watch) recordLocked(d *round.Decision) {
	w.failures = d.Failures
	isDraining := func(u strategy.Unassigned) bool { return u.Reason == strategy.ReasonDraining }
	unread := slices.DeleteFunc(diagnose.Unintended(&d.Assignment), isDraining)
	w.unread = unreadError("leaves", d, unread, diagnose.Suspects{})
}

// Measured says that the signals have new values.
func (w *Watch) Measured() {
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.measured = true
	w.wake.Notify()
}

// Run calls Check until ctx ends: at intervals, and after each assignment or
// measurement. Meanwhile it keeps the accepted plugins running.
func (w *Watch) Run(ctx context.Context) {
	w.Keep()
	defer w.Release()

	for w != nil && ctx.Err() == nil {
		w.Check(ctx)
		select {
		case <-ctx.Done():
		case <-w.wake:
		case <-w.tick():
		}
	}
}

// tick returns a channel for the next interval. It returns nil, which blocks
// for ever, if there is neither a version to follow nor an assignor to retry.
func (w *Watch) tick() <-chan time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.edits.seen.name == "" && w.edits.seen.refused == nil && len(w.failures) == 0 {
		return nil
	}
	return time.After(watchInterval)
}

// Check runs the dry runs that are due: for an edit, for a failed assignor, and
// for new signal values. Only a leader has the last two. A rebalance cancels
// them all. Calls must not overlap.
func (w *Watch) Check(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	v, complete := w.observe()
	w.mu.Lock()
	w.cancel = cancel
	due := complete && !w.joining && w.edits.isDue(time.Now(), v.name, w.lead != nil)
	w.mu.Unlock()
	if due {
		w.tryEdit(ctx, w.newDryRun(), v)
	}

	dry := w.newDryRun()
	w.mu.Lock()
	// An accepted edit that has not made or confirmed the assignment is left to
	// tryEdit. Its moves would otherwise pass for a recovery or for a change of
	// signals. Without dry runs for edits, a retry is what notices a
	// correction.
	unchanged := dry.lead != nil && (w.edits.unjudged || dry.accepted.name == w.edits.decided)
	retries := unchanged && len(w.failures) > 0 && dry.lead.Recovered != nil && !time.Now().Before(w.retryAt)
	measured := unchanged && w.measured && dry.lead.Signals != nil && !time.Now().Before(w.signalsAt)
	w.measured = false
	w.mu.Unlock()

	if retries {
		w.retry(ctx, dry)
	}
	if measured {
		dry.lead.Signals(ctx, func(ctx context.Context, r *round.Round) *round.Decision {
			return w.trySignals(ctx, dry, r)
		})
	}
}

// observe reads the policy's latest version. Unless that may be half written,
// it records the version, and logs a change once. It does the same if a source
// begins to refuse a change, such as an invalid file.
func (w *Watch) observe() (v version, complete bool) {
	v = w.read()
	if time.Now().Before(v.complete) {
		return v, false
	}

	w.mu.Lock()
	was := w.edits.seen
	w.edits.see(v)
	if v.name != was.name {
		w.calls = new(atomic.Int32) // a call that hangs in the old version must not block the new one's dry run
	}
	w.keepLocked() // notices if an accepted plugin has ended
	w.mu.Unlock()

	if v.name != was.name {
		w.log().Info("the policy has changed", "from", was.name, "policy", v.name)
	}
	if v.unlogged != nil && was.unlogged == nil { // a rules file logs its own refusals
		w.log().Warn("a change of the policy was refused", "policy", v.name, "error", v.unlogged)
	}
	return v, true
}
