package strategytest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/call"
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

func (g testGroup) partitions() int {
	n := 0
	for i := range g.Topics {
		n += int(g.Topics[i].Partitions)
	}
	return n
}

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
