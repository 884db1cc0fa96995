package server

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestPanicOfAFunctionIsAnsweredAsAPanic(t *testing.T) {
	a := strategy.Choose("x", func(strategy.Choice) *strategy.Member { panic("the cause") })

	_, err := a.Assign(t.Context(), &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 1}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}},
	})
	got := status.Convert(statusOf(err))

	if got.Code() != codes.Internal || !strings.Contains(got.Message(), "panic: the cause") {
		t.Errorf("status = %v, want Internal, with the panic", got)
	}
}

// splitter claims that all partitions belong together, and deals them out.
type splitter struct{ roundrobin.Assignor }

func (splitter) Unit(*strategy.Group, *strategy.Topic, int32) string { return "all" }

func TestPluginWarnsOnceOfUnitsThatItSplits(t *testing.T) {
	var log strings.Builder
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))

	group := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}, {ID: "b", Topics: []string{"t"}}},
	}
	table, err := strategy.Tabulate(group)
	if err != nil {
		t.Fatal(err)
	}

	served := newService(splitter{}, func() {})
	for range 2 {
		if _, err := served.Assign(t.Context(), wire.AssignRequest(table)); err != nil {
			t.Fatal(err)
		}
	}
	if n := strings.Count(log.String(), diagnose.SplitMessage); n != 1 {
		t.Errorf("got the log %q, want one warning of a split", &log)
	}
}

// constrained states constraints that allow everything.
type constrained struct{ sticky.Assignor }

func (constrained) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, nil
}

// measuring wraps an assignor that could have constraints.
type measuring struct{ sticky.Assignor }

func (measuring) Signals() []string { return []string{strategy.SignalLag} }

func TestDescribeReportsConstraints(t *testing.T) {
	sometimes := strategy.ConstraintsFunc(func(t *strategy.Table) (c strategy.Constraints) {
		if t.Len() > 1000 {
			c.Limit = func(int) int { return 1000 }
		}
		return c
	})

	for want, list := range map[bool][]strategy.Assignor{
		false: {sticky.Assignor{}, measuring{}, strategy.Cooperative(strategy.Fallback(sticky.Assignor{}))},
		true:  {constrained{}, strategy.Fallback(constrained{}), sticky.Assignor{Within: sometimes}},
	} {
		for _, a := range list {
			r, err := newService(a, func() {}).Describe(t.Context(), nil)
			if err != nil || r.GetConstraints() != want {
				t.Errorf("Describe of %#v has Constraints = %t, %v, want %t", a, r.GetConstraints(), err, want)
			}
		}
	}
}

// editable is an assignor whose policy can change.
type editable struct{ sticky.Assignor }

func (editable) PolicyVersion() (string, time.Time, error) { return "1", time.Time{}, nil }

func TestPluginWarnsThatEditsStartNoRebalance(t *testing.T) {
	var log strings.Builder
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))

	for _, a := range []strategy.Assignor{sticky.Assignor{}, editable{}} {
		if _, err := newService(a, func() {}).Describe(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
	}

	if got := strings.Count(log.String(), "strategy.Versioned"); got != 1 {
		t.Errorf("warnings = %d, want 1:\n%s", got, &log)
	}
}
