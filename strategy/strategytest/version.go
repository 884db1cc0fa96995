package strategytest

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// longestWait is how far ahead a policy may expect to be complete. A host waits
// for that within the time for an assignment.
const longestWait = liveLimit

// checkVersion checks that an unchanged policy keeps its version, and that a
// second assignor has the same.
func checkVersion(c *checker) {
	first, ok := c.versions(c.shared)
	if !ok || len(first) == 0 {
		return
	}
	other, ok := c.another()
	if !ok {
		return
	}

	compare := func(a strategy.Assignor, when string) {
		if again, ok := c.versions(a); ok && !slices.Equal(first, again) {
			c.fault(problemf("the version is %q, but %s it is %q", first, when, again))
		}
	}
	compare(c.shared, "after Assign")
	compare(other, "for a second assignor")
}

// versions returns the version of each [strategy.Versioned] that a host follows
// in an assignor. It calls Assign first, which may load the policy.
func (c *checker) versions(a strategy.Assignor) ([]string, bool) {
	type state struct {
		version  string
		complete time.Time
		refused  error
	}
	sources, _ := c.ask("Unwrap", func() []describe.Source { return describe.Assignor(a).Sources() })
	if len(sources) > 0 {
		c.assign(context.Background(), a, testGroup{"alike members", alike(2, 2)})
	}

	var versions []string
	for _, source := range sources {
		got, err := c.ask("PolicyVersion", func() (s state) {
			s.version, s.complete, s.refused = source.PolicyVersion()
			return s
		})
		if err != nil {
			c.fault(failure("PolicyVersion", err).fixedBy(fixVersionPanic))
			return nil, false
		}

		if time.Until(got.complete) > longestWait {
			p := problemf("PolicyVersion says that the policy is incomplete for more than %v", longestWait)
			c.fault(p.fixedBy(fixIncomplete))
		}
		if got.refused != nil {
			c.notef("PolicyVersion reports a refused change: %s; %s", shorten(got.refused.Error()), fixRefused)
		}
		versions = append(versions, got.version)
	}
	return versions, true
}
