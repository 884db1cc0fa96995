// Package readiness collects the reasons why a consumer or reader is not ready.
package readiness

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/words"
)

// Problems holds the current reasons for not being ready, under keys that
// callers choose. The zero value is empty. It is safe for concurrent use.
type Problems struct {
	// KeepsPaused reports whether the failures of paused partitions count. It
	// must take no lock, and may be nil. Set it before use.
	KeepsPaused func() bool

	mu  sync.Mutex
	all map[any]problem
}

type problem struct {
	err  error
	from time.Time // the end of the grace period

	firstFailed, lastFailed time.Time // zero unless it was set by SetFailure
	paused                  bool      // see Pause
}

// Set records a problem, which is reported after a grace period. If the key
// already has a problem, only the error changes.
func (p *Problems) Set(key any, grace time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.set(key, grace, err)
}

func (p *Problems) set(key any, grace time.Duration, err error) {
	is, ok := p.all[key]
	if !ok {
		is.from = time.Now().Add(grace)
	}

	if p.all == nil {
		p.all = map[any]problem{}
	}
	is.err = err
	is.paused = false
	p.all[key] = is
}

// SetFailure is Set, for each failed attempt of application code that is
// retried.
func (p *Problems) SetFailure(key any, grace time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.set(key, grace, err)
	is := p.all[key]
	is.lastFailed = time.Now()
	is.firstFailed = cmp.Or(is.firstFailed, is.lastFailed)
	p.all[key] = is
}

// A Failure is a series of failed attempts.
type Failure struct {
	Err         error
	First, Last time.Time
}

// Failures returns the problems of SetFailure in no particular order, even
// those that are still in their grace period.
func (p *Problems) Failures() (list []Failure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dropPaused()
	for _, is := range p.all {
		if !is.firstFailed.IsZero() {
			list = append(list, Failure{Err: is.err, First: is.firstFailed, Last: is.lastFailed})
		}
	}
	return list
}

// Clear removes a key's problem, if it has one.
func (p *Problems) Clear(key any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.all, key)
}

// Pause is Clear, for a failure that a pause keeps from being retried. The
// failure stays for as long as KeepsPaused says so, or a pause would hide a bad
// image.
func (p *Problems) Pause(key any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	is, ok := p.all[key]
	if !ok || !p.keepsPaused() {
		delete(p.all, key)
		return
	}

	is.paused = true
	p.all[key] = is
	if _, kept := p.all[pauseKey{}]; !kept {
		p.all[pauseKey{}] = is
	}
}

// pauseKey holds a copy of a paused failure. A revocation clears the original,
// and a member that stays paused would never fail again.
type pauseKey struct{}

// Resume forgets the paused failure of a partition that has moved. Call it when
// records can reach the handler again.
func (p *Problems) Resume() { p.Clear(pauseKey{}) }

func (p *Problems) keepsPaused() bool { return p.KeepsPaused != nil && p.KeepsPaused() }

func (p *Problems) dropPaused() {
	maps.DeleteFunc(p.all, func(_ any, is problem) bool { return is.paused && !p.keepsPaused() })
}

// During records a problem until the returned function is called.
func (p *Problems) During(grace time.Duration, err error) (over func()) {
	key := new(byte)
	p.Set(key, grace, err)
	return func() { p.Clear(key) }
}

// Call runs the application's code. If the code runs longer than the grace
// period, the readiness check fails until it returns.
func (p *Problems) Call(what string, grace time.Duration, f func() error) error {
	defer p.During(grace, fmt.Errorf("consumer: %s has not returned for %v", what, grace))()
	return f()
}

const (
	maxOfAKind = 10  // maximum number of errors listed per key type
	maxText    = 500 // maximum length of an error message, in characters
)

// Errors returns the problems whose grace period is over, sorted and without
// duplicates. An outage can cause thousands of problems, so Errors lists only a
// few of each kind and truncates long messages.
func (p *Problems) Errors() (errs []error) {
	p.mu.Lock()
	p.dropPaused()
	all := maps.Clone(p.all) // work on a copy without the lock, because Error methods may be application code
	p.mu.Unlock()

	byText := map[string]any{}
	for key, is := range all {
		if !time.Now().Before(is.from) {
			byText[is.err.Error()] = key
		}
	}

	listed := map[reflect.Type]int{}
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		key := byText[text]
		kind := reflect.TypeOf(key)
		listed[kind]++
		if listed[kind] <= maxOfAKind {
			errs = append(errs, shorten(text, all[key].err))
		}
	}

	if omitted := len(byText) - len(errs); omitted > 0 {
		errs = append(errs, fmt.Errorf("consumer: and %d more problems of these kinds", omitted))
	}
	return errs
}

func shorten(text string, err error) error {
	if short := words.Clip(text, maxText); short != text {
		return shortError{short, err}
	}
	return err
}

type shortError struct {
	text string
	err  error
}

func (e shortError) Error() string { return e.text }
func (e shortError) Unwrap() error { return e.err }
