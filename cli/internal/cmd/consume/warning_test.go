package consume

import (
	"errors"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestUnassignedWarningNamesTheFailure(t *testing.T) {
	var got strings.Builder
	s := &session{
		options:   &options{io: &iostreams.Streams{Name: "assignctl"}},
		errors:    &got,
		assignors: []strategy.Assignor{sticky.Assignor{}},
	}

	s.warnOfPolicy(&consumer.RebalanceEnded{Assignor: "sticky", Decision: &consumer.Decision{
		Group: &strategy.Group{
			Topics:  []strategy.Topic{{Name: "t", Partitions: 1}},
			Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}},
		},
		Assignment: &strategy.Assignment{
			Unassigned: []strategy.Unassigned{{Topic: "t", Reason: strategy.ReasonIneligible}},
		},
		Failures: []strategy.Failure{{Assignor: "sticky", Next: "last resort", Err: errors.New("oops")}},
	}})

	want := "assignctl: partitions without an owner (1 ineligible): t-0; assignor sticky failed (oops)\n"
	if got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}
