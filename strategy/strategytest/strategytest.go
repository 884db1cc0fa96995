// Package strategytest checks that an assignor follows the contract of package
// strategy, as testing/fstest does for file systems:
//
//	func TestPinned(t *testing.T) {
//		strategytest.Run(t, func() strategy.Assignor { return pinned{table} })
//	}
//
// It runs the assignor on about a hundred ordinary and unusual groups, lets
// their members join, stop and crash, and checks a list of rules. For example,
// assignments must be complete and valid, must not depend on input order, and
// must leave the group unchanged. Each fault is reported once, with a small
// group that has it, in the format that "assignctl assign" reads. What only may
// be a mistake gets a note.
//
// It also holds an assignor to what its optional interfaces declare, such as
// constraints, units and a balance. To measure the quality of an assignment in
// other ways, use [strategy.Table.MeasureFor].
package strategytest

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Options adjusts the checks. The zero value suits most assignors.
type Options struct {
	// Ineligible allows the assignor to leave a partition unassigned because no
	// member is eligible. That is still a fault if its constraints admit a
	// member, unless the function of [strategy.Choose] returned nil. An
	// assignor without constraints or a function gets a note.
	Ineligible bool
	// Limit is like Ineligible, for a partition that is unassigned because
	// every member has reached its partition limit.
	Limit bool
	// Patience is how long one call may take before it counts as hung. The
	// default is five seconds. It includes any wait for an overlapping call.
	// The first timeout ends the checks. Whatever the Patience, Assign must
	// return within 10 seconds after its context has ended. The large scale-out
	// is cancelled after 10 seconds, as in the consumer, which gives only a
	// note. By default, saramawrap and franzbalancer allow only 5 seconds.
	Patience time.Duration
	// Like is a group with the topics, labels and racks that the policy is
	// written for. The checks also run on it, and on variations in which
	// members are absent, copied or draining. A member with nil Topics
	// subscribes to all. If Like is set, it is a fault to read a label that no
	// member has; see [strategy.InputUser]. If it has static members, it is a
	// fault to depend on their ids.
	Like *strategy.Group
	// Notes gets a line for each thing that may be a mistake but breaks no
	// rule, after the last rule. If it is nil, Run logs the notes, and Check
	// and Each drop them.
	Notes io.Writer
}

// Run checks an assignor with the zero [Options], using one subtest per rule.
// It calls newAssignor several times, and each call must return an assignor
// that shares no state with the others. Run closes them all at the end.
//
// Run also logs what may be a mistake but breaks no rule, such as a new member
// that stays idle, or a slow call. "go test -v" shows those notes.
func Run(t *testing.T, newAssignor func() strategy.Assignor) {
	t.Helper()
	Options{}.Run(t, newAssignor)
}

// Check is like [Run] for use outside tests, for example to check a plugin
// before using it. It returns nil, or an error that joins one [*Fault] per
// failure.
func Check(newAssignor func() strategy.Assignor) error {
	return Options{}.Check(newAssignor)
}

// Run is the function [Run] with options.
func (o Options) Run(t *testing.T, newAssignor func() strategy.Assignor) {
	t.Helper()
	checks := newChecker(o, newAssignor)
	defer func() {
		if err := checks.close(); err != nil {
			t.Error(err)
		}
	}()

	for _, current := range rules {
		t.Run(current.name, func(t *testing.T) {
			t.Helper()
			lines := []string{current.explanation}
			for _, f := range checks.apply(current) {
				lines = append(lines, f.Detail)
			}
			if len(lines) > 1 {
				t.Error(strings.Join(lines, "\n"))
			}
		})
		if checks.ended {
			break
		}
	}

	if err := checks.writeNotes(cmp.Or(o.Notes, t.Output())); err != nil {
		t.Error(err)
	}
}

// Check is the function [Check] with options.
func (o Options) Check(newAssignor func() strategy.Assignor) error {
	var errs []error
	err := o.Each(newAssignor, func(_, _ string, faults []*Fault) {
		for _, f := range faults {
			errs = append(errs, f)
		}
	})
	errs = append(errs, err)
	return errors.Join(errs...)
}

// Each is like Check, but reports progress. After each rule, it calls report
// with the rule's name, a one-sentence description, and the faults found, if
// any. The rules after a timeout are not reported. It returns only errors from
// writing the notes and closing the assignors.
func (o Options) Each(newAssignor func() strategy.Assignor, report func(rule, demand string, faults []*Fault)) error {
	checks := newChecker(o, newAssignor)
	for _, current := range rules {
		faults := checks.apply(current)
		report(current.name, current.explanation, faults)
		if checks.ended {
			break
		}
	}

	err := checks.writeNotes(cmp.Or(o.Notes, io.Discard))
	return errors.Join(err, checks.close())
}

// A Fault is one way in which an assignor breaks a rule.
type Fault struct {
	Rule   string // the rule's name, as in the subtests of [Run]
	Detail string // what happened, and with which group
	// Group is the input that shows the fault, or nil if it needs none. Detail
	// has only the size of a large group.
	Group *strategy.Group
}

func (f *Fault) Error() string {
	return f.Rule + ": " + strings.ReplaceAll(f.Detail, "\n", "\n\t")
}
