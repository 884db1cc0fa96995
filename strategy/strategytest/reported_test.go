package strategytest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

func TestReportedBugs(t *testing.T) {
	tune.Slow(t)
	tune.NoRace(t, "it computes much")
	for _, reported := range reportedBugs {
		t.Run(reported.name, func(t *testing.T) {
			t.Parallel()
			options := strategytest.Options{Patience: time.Minute}
			if reported.endless {
				options.Patience = time.Second
			}

			faulty, _ := messages(options, func() strategy.Assignor { return reported.make(true) })
			twin, err := messages(strategytest.Options{Patience: time.Minute},
				func() strategy.Assignor { return reported.make(false) })

			if err != nil {
				t.Errorf("the twin: %v, want no fault", err)
			}
			onlyWithBug := strings.Contains(faulty, reported.says) && !strings.Contains(twin, reported.says)
			if reported.says != "" && !onlyWithBug {
				t.Errorf("%s: messages = %q, and for the twin %q; want %q only with the bug",
					reported.source, faulty, twin, reported.says)
			}
		})
	}
}

// messages returns the notes and the faults as text, and the faults.
func messages(options strategytest.Options, newAssignor func() strategy.Assignor) (string, error) {
	var text strings.Builder
	options.Notes = &text
	err := options.Check(newAssignor)
	if err != nil {
		text.WriteString(err.Error())
	}
	return text.String(), err
}
