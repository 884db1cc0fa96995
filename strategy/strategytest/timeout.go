package strategytest

import (
	"errors"
	"fmt"
	"time"
)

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

// await runs f in a goroutine, and returns its error or its panic. After the
// given time, it returns an error that wraps errHang.
func await(patience time.Duration, f func() error) error {
	// The buffer lets the goroutine end even if f returns after the timeout.
	done := make(chan error, 1)
	go func() { done <- guard(f) }()

	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		return fmt.Errorf("%w within %v; %s", errHang, patience, fixPatience)
	}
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
