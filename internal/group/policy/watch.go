package policy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// watchInterval is the time between two looks at a policy's version.
	watchInterval = 500 * time.Millisecond
	// trialInterval is the time between trials of one version. A trial may fail
	// by accident, and a request for a rebalance may get lost.
	trialInterval = 10 * time.Second
)

// A Watch follows the version of a member's policy. While the member leads, the
// watch runs each new version on trial, and asks for a rebalance if it would move
// partitions. Other members start none, so a group does not flap while a file
// reaches them one by one. A Watch is safe for concurrent use, and its methods do
// nothing if it is nil.
type Watch struct {
	chain   *strategy.FallbackAssignor
	timeout time.Duration
	log     func() *slog.Logger

	mu       sync.Mutex
	seen     version // the last complete one
	decided  string
	failure  error // of that version, if a fallback assigned in its place
	rejected error // by the last trial of seen
	lead     *Lead // nil during a rebalance
	tried    string
	triedAt  time.Time
	cancel   context.CancelFunc // ends a running trial
}

// A Lead is an assignment that this member has computed, and that is in effect.
type Lead struct {
	Decision *Decision
	// Next returns a round of the group as it is now. The assignor is set later.
	Next func(context.Context) *Round
	// Rebalance asks for a rebalance. If it is nil, there are no trials.
	Rebalance func(reason string)
	// Confirm, if not nil, is called if the policy for which Next was last called
	// keeps the assignment. It must not call the watch.
	Confirm func()
}

// NewWatch returns a watch, or nil if the chain's policy cannot change. The
// timeout is that of the whole chain in a round, or 0 for none.
func NewWatch(chain *strategy.FallbackAssignor, timeout time.Duration, log func() *slog.Logger) *Watch {
	w := &Watch{chain: chain, timeout: timeout, log: log, cancel: func() {}}
	w.seen = w.read()
	if w.seen.name == "" {
		return nil
	}
	return w
}

func (w *Watch) read() (v version) {
	err := guard.Call(func() error { v = versionOf(w.chain); return nil }) // wrappers are the application's code
	v.refused = cmp.Or(err, v.refused)
	return v
}

// A Status describes a member's policy. It has the fields of consumer.PolicyStats.
type Status struct {
	Version, Decided string
	Err              error
}

// Status returns the status, or nil.
func (w *Watch) Status() *Status {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &Status{Version: w.seen.name, Decided: w.decided, Err: cmp.Or(w.seen.refused, w.rejected)}
	if w.failure != nil {
		s.Decided = ""
	}
	if s.Err == nil && w.seen.name == w.decided {
		s.Err = w.failure
	}
	return s
}

// Changed reports whether the policy differs from the one that decided. Nothing
// but the watch may then start a rebalance, because that would skip the trial.
func (w *Watch) Changed() bool {
	if w == nil {
		return false
	}
	name := w.read().name
	w.mu.Lock()
	defer w.mu.Unlock()
	return name != w.decided
}

// recovered notes that the policy that had failed works again.
func (w *Watch) recovered() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failure = nil
}

// AwaitComplete delays a round while the policy in effect may be that of a
// half-written file. If the file changes again, the earlier policy applies.
func (w *Watch) AwaitComplete(ctx context.Context, limit time.Duration) {
	if w == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil {
		v := w.read()
		if v.name == w.Status().Version || !time.Now().Before(v.complete) {
			return
		}
		pause(ctx, watchInterval/5)
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// Joining ends the trials. Call it when a rebalance begins.
func (w *Watch) Joining() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lead = nil
	w.cancel()
}

// Assigned records the outcome of a rebalance. l is nil if another member has led.
func (w *Watch) Assigned(l *Lead) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cancel()
	wasRejected := w.rejected != nil
	w.lead, w.decided = l, ""
	w.failure, w.rejected = nil, nil
	if l != nil {
		w.decided, w.failure = l.Decision.Version, l.Decision.failure()
	}
	if wasRejected && w.decided == w.seen.name { // a rebalance for another cause has used it
		w.rejected = unread("leaves", l.Decision.Group, &l.Decision.Assignment)
	}
	w.tried = w.decided
}

// Run follows the policy until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for w != nil && ctx.Err() == nil {
		w.Check(ctx)
		pause(ctx, watchInterval)
	}
}

// Check is one step of [Watch.Run]. Calls must not overlap, and w must not be nil.
func (w *Watch) Check(ctx context.Context) {
	v := w.read()
	if !time.Now().Before(v.complete) {
		w.note(v)
		w.tryIfDue(ctx, v.name)
	}
}

// note records a complete version, and logs what is new about it.
func (w *Watch) note(v version) {
	w.mu.Lock()
	was := w.seen
	w.seen = v
	if v.name != was.name {
		w.rejected = nil
	}
	w.mu.Unlock()
	if v.name != was.name {
		w.log().Info("the policy has changed", "from", was.name, "policy", v.name)
	}
	if v.refused != nil && was.refused == nil {
		w.log().Warn("a change of the policy was refused", "policy", v.name, "error", v.refused)
	}
}

// tryIfDue runs a version on trial, unless it has decided or was just tried.
func (w *Watch) tryIfDue(ctx context.Context, name string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w.mu.Lock()
	l, decided := w.lead, w.decided
	due := name != w.tried || name != decided && time.Since(w.triedAt) >= trialInterval
	w.cancel = cancel
	w.mu.Unlock()
	if !due || l == nil || l.Rebalance == nil {
		return
	}
	var moves int
	err := guard.Call(func() (err error) {
		round := l.Next(ctx)
		if name != decided { // otherwise a rejected change was taken back
			moves, err = try(ctx, round, alone(w.chain, w.timeout))
		}
		return err
	})
	if ctx.Err() == nil && w.read().name == name {
		w.conclude(l, name, moves, err)
	}
}

// conclude acts on the result of a trial.
func (w *Watch) conclude(l *Lead, name string, moves int, err error) {
	w.mu.Lock()
	if w.lead != l {
		w.mu.Unlock()
		return
	}
	decided, warned := w.decided, w.rejected != nil
	w.tried, w.triedAt = name, time.Now()
	w.rejected = err
	if err == nil && moves == 0 {
		if name != decided {
			w.decided, w.failure = name, nil
		}
		if l.Confirm != nil {
			l.Confirm()
		}
	}
	w.mu.Unlock()
	log := w.log().With("policy", name, "decided", decided)
	switch {
	case err != nil && !warned:
		log.Warn("the new policy starts no rebalance; correct it, because any other rebalance will use it",
			"error", err)
	case err != nil, name == decided:
	case moves == 0:
		log.Info("the new policy keeps the assignment")
	default:
		log.Info("the new policy moves partitions; rebalancing", "count", moves)
		l.Rebalance(fmt.Sprintf("by policy %s, %d partitions are to move", name, moves))
	}
}
