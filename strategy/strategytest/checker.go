package strategytest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/task"
	"github.com/assignkit/assignkit/strategy"
)

// A checker tests one assignor against the contract's rules. It makes every
// call to the assignor, so that it can report a panic or hang as a [Fault].
type checker struct {
	Options
	newAssignor func() strategy.Assignor
	groups      []testGroup
	made        []strategy.Assignor // every assignor created so far, to be closed at the end
	shared      strategy.Assignor   // the assignor used by rules that need no fresh instance
	baselines   map[string]result   // the first result of Assign for each test group, by name

	findings []finding         // of the current rule
	shownBy  map[string]string // the rule that has reported each kind of problem
	notes    []note

	timeout atomic.Pointer[timeout]
	ended   bool // the timeout has been reported
}

// A result describes one call of Assign.
type result struct {
	answer strategy.Assignment
	err    error // the assignor's, a [*panicError], or one that wraps errHang
	excuse call.Excuse
	took   time.Duration
}

// A testGroup is a named input for the assignor.
type testGroup struct {
	name string
	*strategy.Group
}

// large reports whether the group is big enough to test cancellation and
// overlapping calls.
func (g testGroup) large() bool { return g.partitions() >= 2000 }

func (g testGroup) partitions() int { return partitionlist.Total(g.Topics) }

// size says how hard the group is to read. It is 0 without a group.
func (g testGroup) size() int {
	if g.Group == nil {
		return 0
	}
	return len(g.Topics) + g.partitions() + len(g.Members)
}

func newChecker(options Options, newAssignor func() strategy.Assignor) *checker {
	if options.Patience <= 0 {
		options.Patience = 5 * time.Second
	}

	return &checker{
		Options: options, newAssignor: newAssignor, groups: append(groups(), groupsLike(options.Like)...),
		baselines: map[string]result{}, shownBy: map[string]string{},
	}
}

// apply checks one rule, and returns the violations.
func (c *checker) apply(current rule) []*Fault {
	c.findings = nil
	if c.shared == nil {
		c.shared, _ = c.another()
	}
	if c.shared != nil {
		current.check(c)
	}

	faults := append(c.report(current), c.endOnTimeout(current)...)
	for _, f := range faults {
		f.Rule = current.name
	}
	return faults
}

// another creates an assignor. If that fails, it records a fault.
func (c *checker) another() (strategy.Assignor, bool) {
	var a strategy.Assignor
	err := guard(func() error {
		a = c.newAssignor()
		return nil
	})
	if err != nil || a == nil {
		c.fault(problemf("creating an assignor failed: newAssignor panics or returns nil").fixedBy(fixNew))
		return nil, false
	}

	c.made = append(c.made, a)
	return a, true
}

// close closes all assignors that were made.
func (c *checker) close() error {
	var errs []error
	for _, a := range c.made {
		err := await(c.Patience, func() error { return strategy.Close(a) })
		if errors.Is(err, errHang) && c.ended {
			return nil // Close waits for the call that was reported
		}
		errs = append(errs, err)
		if errors.Is(err, errHang) {
			break // the others would most likely hang too
		}
	}

	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("closing the assignors: %w", err)
	}
	return nil
}

// assign calls Assign on a copy of g, so that an assignor that modifies its
// input cannot affect other calls.
func (c *checker) assign(ctx context.Context, a strategy.Assignor, g testGroup) result {
	return c.assignDirect(ctx, a, testGroup{g.name, g.Clone()})
}

// assignDirect calls Assign on the group itself. A timeout ends the checks.
func (c *checker) assignDirect(ctx context.Context, assignor strategy.Assignor, group testGroup) result {
	if c.timeout.Load() != nil {
		return result{err: errHang}
	}
	got := assignWithin(ctx, c.Patience, assignor, group.Group)

	// A deadline that is not ctx's is the assignor's own, such as a plugin's
	// timeout.
	if errors.Is(got.err, errHang) || errors.Is(got.err, context.DeadlineExceeded) && ctx.Err() == nil {
		c.noteAssignTimeout(group, failure("Assign", got.err))
	}
	return got
}

// assignWithin calls Assign, and waits for at most the given time.
func assignWithin(ctx context.Context, patience time.Duration, a strategy.Assignor, g *strategy.Group) result {
	// Cancelling lets an endless loop end that checks its context.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ctx, excuse := call.WatchExcuse(ctx)

	// A hung call may write the answer later, so read it only after success.
	answer := new(strategy.Assignment)
	began := time.Now()
	err := await(patience, func() (err error) {
		*answer, err = a.Assign(ctx, g)
		return err
	})
	took := time.Since(began)

	if err != nil {
		return result{err: err, took: took}
	}
	return result{answer: *answer, excuse: excuse(), took: took}
}

// first returns the shared assignor's first result for a group. Later results
// are compared with it.
func (c *checker) first(group testGroup) result {
	if baseline, ok := c.baselines[group.name]; ok {
		return baseline
	}

	got := c.assign(context.Background(), c.shared, group)
	if got.err == nil {
		got.answer = deepCopy(&got.answer) // the assignor may modify its result later
		c.judgeTime(group, got.took)
	}
	c.baselines[group.name] = got
	return got
}

// answer returns the shared assignor's first assignment for g, and whether
// Assign succeeded. checkAnswers reports any error.
func (c *checker) answer(g testGroup) (strategy.Assignment, bool) {
	got := c.first(g)
	return got.answer, got.err == nil
}

// name returns the assignor's name, or "" if Name panics or hangs.
func (c *checker) name(a strategy.Assignor) string {
	name, _ := c.ask("Name", a.Name)
	return name
}

// protocol returns the assignor's rebalance protocol, or eager if Protocol
// panics or hangs.
func (c *checker) protocol(a strategy.Assignor) strategy.Protocol {
	protocol, _ := c.ask("Protocol", func() strategy.Protocol { return strategy.ProtocolOf(a) })
	return protocol
}

// ask returns what a method of the assignor returns, or the zero value if it
// panics or hangs.
func (c *checker) ask[T any](method string, call func() T) (T, error) {
	value := new(T)
	err := c.callWithTimeout(method, func() error {
		*value = call()
		return nil
	})
	if err != nil {
		var zero T
		return zero, err
	}
	return *value, nil
}

// errHang is wrapped by the error for a call that timed out.
var errHang = errors.New("does not return")

// A timeout is the first call that timed out. It ends the checks: the call may
// still hold a lock, or its plugin was killed, so later faults would only
// repeat it.
type timeout struct {
	finding
	inAssign bool
}

const checksEnd = "\nthe checks end here, because a timeout affects later calls"

// callWithTimeout runs f, and waits for at most [Options.Patience]. The first
// argument identifies the call. After a timeout f keeps running, so the caller
// must not access the variables that f writes.
func (c *checker) callWithTimeout(what string, f func() error) error {
	if c.timeout.Load() != nil {
		return errHang
	}

	err := await(c.Patience, f)
	if errors.Is(err, errHang) {
		p := failure(what, err).fixedBy(fixHang)
		p.text += checksEnd
		c.timeout.CompareAndSwap(nil, &timeout{problem: p})
	}
	return err
}

// await runs f in a goroutine, and returns its error or its panic. If f has not
// returned after the given time, or calls runtime.Goexit, await returns an
// error that wraps errHang.
func await(patience time.Duration, f func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()

	hang := fmt.Errorf("%w within %v; %s", errHang, patience, fixPatience)
	if t := task.Start(hang, func() (any, error) { return nil, guard(f) }); t.Wait(ctx.Done()) {
		return t.Err
	}
	return hang
}

// noteAssignTimeout records that Assign timed out, unless another call did so
// first. It is safe for concurrent use.
func (c *checker) noteAssignTimeout(g testGroup, p problem) {
	p.text += checksEnd
	p.fix = fixSlowAssign
	if c.isFunction() {
		p.fix = fixSlowFunction
	}
	c.timeout.CompareAndSwap(nil, &timeout{problem: p, group: g, inAssign: true})
}

// endOnTimeout ends the checks if a call has timed out, and returns that fault.
// The rule "name" leaves a timeout of Assign to the rule "answers".
func (c *checker) endOnTimeout(r rule) []*Fault {
	first := c.timeout.Load()
	if first == nil || c.ended || first.inAssign && r.name == "name" {
		return nil
	}
	c.ended = true
	return []*Fault{first.fault(r.fix)}
}

// A panicError is a panic recovered from the assignor.
type panicError struct {
	value any
	stack string
}

func (e *panicError) Error() string { return fmt.Sprintf("panics: %v\n%s", e.value, e.stack) }

// place returns the file and line of the panic.
func (e *panicError) place() string {
	_, files, _ := strings.Cut(e.stack, "\n")
	file, _, _ := strings.Cut(files, "\n")
	return file
}

// guard calls f and returns its error or its panic.
func guard(f func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &panicError{value: v, stack: trimStack(string(debug.Stack()))}
		}
	}()
	return f()
}

// addresses matches a call's arguments and its offset, which differ from run to
// run.
var addresses = regexp.MustCompile(`(?m)\([^()]*\)$| \+0x[0-9a-f]+$`)

// trimStack shortens a stack to the first calls between the panic and this
// package.
func trimStack(stack string) string {
	lines := strings.Split(strings.TrimSpace(stack), "\n")

	// Each call takes two lines: the function, and then its file.
	start := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "panic(") })
	if start >= 0 && start+2 < len(lines) {
		lines = lines[start+2:]
	}
	end := slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, "strategytest.guard(") })
	if end > 2 {
		lines = lines[:end-2] // guard's own callee is a closure of this package
	}

	text := strings.Join(lines[:min(len(lines), 10)], "\n")
	return addresses.ReplaceAllString(text, "")
}

// probe returns a function that assigns versions of the named group.
func (c *checker) probe(name string) diagnose.Probe {
	return func(version *strategy.Group) (strategy.Assignment, error) {
		got := c.assign(context.Background(), c.shared, testGroup{name, version})
		return got.answer, got.err
	}
}
