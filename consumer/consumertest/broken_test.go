package consumertest_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

type (
	assignment = callbacks.Assignment
	revocation = callbacks.Revocation
	loss       = callbacks.Loss
	host       = consumertest.Host
	subject    = consumertest.Subject
	options    = consumertest.CallbackOptions
)

// The brief options have a short timeout, for callbacks that hang.
var brief = options{Patience: 400 * time.Millisecond}

// The manual options are for applications that commit their own offsets.
var manual = options{Commits: consumer.CommitManual}

// broken is a test case: a faulty application, the rule that it violates, and
// part of the expected message.
type broken struct {
	name, rule, says string
	options          options
	make             func(*host) subject
}

func check(t *testing.T, list []broken) {
	for _, test := range list {
		t.Run(test.name, test.check)
	}
}

// checkVirtual is like [check], but runs on virtual time. Use it for cases with
// a short timeout.
func checkVirtual(t *testing.T, list []broken) {
	for _, test := range list {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			defer hang() // so that the hanging calls return
			test.check(t)
		})
	}
}

// hang sleeps until long after any check on virtual time has ended.
func hang() { time.Sleep(time.Until(time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC))) }

func (b broken) check(t *testing.T) {
	err := b.options.Check(b.make)
	for _, f := range faults(err) {
		if f.Rule == b.rule && strings.Contains(f.Detail, b.says) {
			return
		}
	}
	t.Errorf("rule %q does not say %q, but\n%.3000v", b.rule, b.says, err)
}

func faults(err error) (list []*consumertest.Fault) {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	for _, err := range joined.Unwrap() {
		if f, ok := errors.AsType[*consumertest.Fault](err); ok {
			list = append(list, f)
		}
	}
	return list
}
