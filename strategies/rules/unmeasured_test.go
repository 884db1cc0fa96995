package rules_test

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// underEveryAssignor returns the assignors that apply a config's constraints.
func underEveryAssignor(t *rapid.T, config rules.Config) map[string]strategy.Assignor {
	config.Name = "test"
	config.Logger = quiet
	plain := mustNewRapid(t, config)

	byLoad := config
	byLoad.ByLoad = true
	failing := config
	failing.Weight = "-1"
	fallback := strategy.Fallback(mustNewRapid(t, failing), sticky.Assignor{})
	fallback.Logger = quiet

	return map[string]strategy.Assignor{
		"rules":    plain,
		"by load":  mustNewRapid(t, byLoad),
		"sticky":   sticky.Assignor{Within: plain},
		"fallback": fallback,
	}
}

// ownersBy assigns a group, and returns its table and each partition's owner.
func ownersBy(t *rapid.T, name string, a strategy.Assignor, g *strategy.Group) (*strategy.Table, []int32) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatalf("Tabulate() = %v, want no error", err)
	}
	answer, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatalf("%s: Assign() = %v, want no error", name, err)
	}
	within, err := strategy.ConstraintsOf(t.Context(), a, table)
	if err == nil {
		err = table.Validate(&answer, strategy.ProtocolEager)
	}
	if err == nil {
		err = table.ValidateConstraints(&answer, within)
	}
	if err != nil {
		t.Fatalf("%s: validating = %v, want no error", name, err)
	}
	return table, table.Owners(&answer)
}

// drawOwned returns a group whose members read the topics t and u, and own some
// of their partitions.
func drawOwned(t *rapid.T) *strategy.Group {
	g := &strategy.Group{Name: "g", Generation: 2}
	for m := range rapid.IntRange(1, 4).Draw(t, "members") {
		member := strategy.Member{ID: fmt.Sprint("m", m), Topics: []string{"t", "u"}, Generation: 1}
		g.Members = append(g.Members, member)
	}
	for _, name := range []string{"t", "u"} {
		owners := rapid.SliceOfN(rapid.IntRange(-1, len(g.Members)-1), 1, 6).Draw(t, "owners")
		g.Topics = append(g.Topics, strategy.Topic{Name: name, Partitions: int32(len(owners))})
		for m := range g.Members {
			owned := strategy.TopicPartitions{Topic: name}
			for partition, owner := range owners {
				if owner == m {
					owned.Partitions = append(owned.Partitions, int32(partition))
				}
			}
			g.Members[m].Owned = append(g.Members[m].Owned, owned)
		}
	}
	return g
}

// Topic t lacks the signal, and topic u has it.
func TestPartitionWithoutAConstraintsSignalGetsNoNewOwner(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := rapid.SampledFrom([]rules.Config{
			{Eligible: `partition.signals.closed == 0`},
			{Eligible: `partition.signals?.closed != 1`},
			{Eligible: `let s = partition.signals; s["closed"] + 1 < 2`},
			{Eligible: `all(["closed"], partition.signals[#] == 0)`},
			{Eligible: `(partition.signals.other ?? partition.signals.closed) == 0`},
			{Eligible: `partition.lag < 100`},
			{Eligible: `let p = partition; p.lag < 100`},
			{Together: `partition.number + partition.signals.closed`},
		}).Draw(t, "config")
		g := drawOwned(t)
		zeros := make([]float64, g.Topics[1].Partitions)
		g.Topics[1].Signals = map[string][]float64{"closed": zeros, "lag": zeros, "rate": zeros}

		for name, a := range underEveryAssignor(t, config) {
			table, owners := ownersBy(t, name, a, g)

			unmeasured := table.Base(1)
			if got, want := owners[:unmeasured], table.Keepers()[:unmeasured]; !slices.Equal(got, want) {
				t.Errorf("%s: owners without the signal = %v, want %v", name, got, want)
			}
			if got := owners[unmeasured:]; slices.Contains(got, strategy.NoOwner) {
				t.Errorf("%s: owners with the signal = %v, want one for each partition", name, got)
			}
		}
	})
}

// Only the first member lacks the signal.
func TestMemberWithoutAConstraintsSignalGetsNoMore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		config := rapid.SampledFrom([]rules.Config{
			{Eligible: `member.signals.sick == 0`},
			{Limit: `100 - member.signals.sick`},
		}).Draw(t, "config")
		g := drawOwned(t)
		for m := 1; m < len(g.Members); m++ {
			g.Members[m].Signals = map[string]float64{"sick": 0}
		}

		for name, a := range underEveryAssignor(t, config) {
			_, owners := ownersBy(t, name, a, g)

			got := len(slices.DeleteFunc(slices.Clone(owners), func(m int32) bool { return m != 0 }))
			if want := strategy.Count(g.Members[0].Owned); got > want {
				t.Errorf("%s: the member has %d partitions, want at most %d", name, got, want)
			}
			if len(g.Members) > 1 && slices.Contains(owners, strategy.NoOwner) {
				t.Errorf("%s: owners = %v, want one for each partition", name, owners)
			}
		}
	})
}

func TestRuleThatCopesWithoutASignalAssignsEverything(t *testing.T) {
	for name, config := range map[string]rules.Config{
		"a default":          {Eligible: `(partition.signals.closed ?? 0) == 0`},
		"a default for lag":  {Eligible: `(partition.lag ?? 0) < 100`},
		"a variable":         {Eligible: `let closed = partition.signals.closed; (closed ?? 0) == 0`},
		"number":             {Limit: `number(member.signals, "slots", 9)`},
		"a test for nil":     {Eligible: `partition.signals.closed == nil || partition.signals.closed == 0`},
		"in":                 {Eligible: `"closed" not in partition.signals || partition.signals.closed == 0`},
		"another topic":      {Eligible: `partition.topic != "u" || partition.signals.closed == 0`},
		"active":             {Eligible: `partition.active`},
		"uptime":             {Eligible: `member.uptime >= 0`},
		"a label":            {Eligible: `member.labels.tier != "bronze"`},
		"no constraint":      {Capacity: `member.signals.cpu + 1`, Prefer: `partition.rate`},
		"a default, in sets": {Together: `partition.signals.set ?? partition.number`},
	} {
		t.Run(name, func(t *testing.T) {
			answer, err := mustNew(t, config).Assign(t.Context(), measured(strategy.Topic{Name: "t"}))

			if err != nil || len(answer.Unassigned) > 0 {
				t.Errorf("Assign() leaves %v, %v, want nothing unassigned", answer.Unassigned, err)
			}
		})
	}
}

func TestWarningNamesAConstraintsMissingSignal(t *testing.T) {
	var log strings.Builder
	a, err := rules.New(rules.Config{
		Name: "test", Eligible: `partition.signals.closed == 0`, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatalf("New() = %v, want no error", err)
	}

	_, err = a.Assign(t.Context(), measured(strategy.Topic{Name: "t"}))

	const want = "closed is not measured; give it a default with ??"
	if err != nil || !strings.Contains(log.String(), want) {
		t.Errorf("Assign() = %v, and logs %q, want %q", err, log.String(), want)
	}
}

// An edit must not pass its dry run only because the owners keep their partitions.
func TestEditFailsWithoutAConstraintsSignal(t *testing.T) {
	path := filepath.Join(t.TempDir(), "r.yaml")
	writer(t, path)("name: r\neligible: partition.signals.closed == 0\n")
	file, err := rules.Open(path, quiet)
	if err != nil {
		t.Fatalf("Open() = %v, want no error", err)
	}
	judging := call.With(t.Context(), func(c *call.Call) { c.Judged = file.HostTraits().Policy })

	_, err = file.Assign(judging, measured(strategy.Topic{Name: "t"}))

	if !errors.Is(err, expression.ErrUnmeasured) {
		t.Errorf("Assign() = %v, want ErrUnmeasured", err)
	}
}
