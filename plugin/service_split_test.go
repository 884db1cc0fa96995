package plugin

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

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
