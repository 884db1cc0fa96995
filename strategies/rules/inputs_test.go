package rules_test

import (
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

func TestInputWithADefaultIsOptional(t *testing.T) {
	const x = "member.labels.x"
	for name, c := range map[string]struct{ eligible, limit, missing string }{
		"a default":              {eligible: `(member.labels.x ?? "no") == "no"`},
		"brackets":               {eligible: `(member.labels["x"] ?? member.labels?.y ?? "no") == "no"`},
		"in":                     {eligible: `"x" not in member.labels`},
		"a read after in":        {eligible: `"x" in member.labels ? member.labels.x == "a" : true`},
		"a read after nil":       {eligible: `member.labels.x == nil || member.labels.x == partition.topic`},
		"a variable":             {eligible: `let x = member.labels.x; x == nil || x == "a"`},
		"a computed name":        {eligible: `(member.labels[partition.topic] ?? "yes") == "yes"`},
		"members with a label":   {eligible: `len(group.members_with["x=a"] ?? []) == 0`},
		"the host":               {eligible: `(member.host ?? "any") != "b"`},
		"a signal":               {eligible: `(member.signals.x ?? 0) + (partition.signals.y ?? 0) == 0`},
		"no default":             {eligible: `member.labels.x != "a"`, missing: x},
		"also without a default": {eligible: `(member.labels.x ?? "a") == "a" || member.labels.x == "b"`, missing: x},
		"another label":          {eligible: `(member.labels.y ?? "a") == "a" || member.labels.x == "b"`, missing: x},
		"another rule":           {eligible: `member.labels.x == nil`, limit: `len(member.labels.x)`, missing: x},
		"number, which warns":    {limit: `number(member.labels, "x", 1)`, missing: x},
		"bare members_with":      {eligible: `len(group.members_with["x=a"]) == 0`, missing: x},
		"a bare computed name":   {eligible: `member.labels[partition.topic] == ""`, missing: "member.labels"},
		"the bare host":          {eligible: `member.host != "b"`, missing: "member.labels.host"},
		"a bare signal":          {eligible: `(member.signals.x ?? 0) == partition.signals.x`, missing: "signal x"},
		"a measured signal":      {eligible: `(partition.signals.lag ?? 0) == 0`, missing: "signal lag"},
	} {
		t.Run(name, func(t *testing.T) {
			assignor, err := rules.New(rules.Config{Name: "p", Eligible: c.eligible, Limit: c.limit})
			if err != nil {
				t.Fatal(err)
			}
			group := &strategy.Group{
				Topics:  []strategy.Topic{{Name: "t", Partitions: 1}},
				Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}},
			}

			absent := diagnose.Absent(diagnose.Reads(assignor), group)
			warned := new(diagnose.Inputs).Missing(assignor.Inputs(), group)

			if got := strings.Join(absent, ", "); got != c.missing {
				t.Errorf("Absent = %q, want %q", got, c.missing)
			}
			if c.missing == "" && len(warned) > 0 {
				t.Errorf("Missing = %q, want none", warned)
			}
		})
	}
}

func TestSignalsListsWhatTheRulesRead(t *testing.T) {
	cases := map[string]struct {
		config rules.Config
		want   string
	}{
		"no rules": {config: rules.Config{}},
		"variables that are no signals": {
			config: rules.Config{
				Weight:   `partition.weight + partition.number`,
				Capacity: `number(member.labels, "cpu", 1)`,
				Prefer:   `partition.leader_rack == member.rack ? 1 : 0`,
			},
		},
		"lag": {config: rules.Config{Weight: `partition.lag + 1`}, want: "lag"},
		"two rules": {
			config: rules.Config{Weight: `partition.rate`, Eligible: `partition.active`},
			want:   "active rate",
		},
		"a field, an index and number": {
			config: rules.Config{
				Weight: `partition.signals.rate + partition.signals["b.c"] + number(partition.signals, "a", 1)`,
			},
			want: "a b.c rate",
		},
		"member signals": {
			config: rules.Config{Capacity: `number(member.signals, "cpu", 1) * member.signals.heap`},
			want:   "cpu heap",
		},
		"three rules": {
			config: rules.Config{
				Capacity: `member.uptime`,
				Together: `partition.signals.unit`,
				Prefer:   `member.uptime > 1 ? 1 : 0`,
			},
			want: "unit uptime",
		},
		"the group's uptime": {config: rules.Config{Eligible: `group.uptime > 0`}, want: "uptime"},
		"limit": {
			config: rules.Config{Limit: `member.uptime > 60 ? 100 : member.signals.slots`},
			want:   "slots uptime",
		},
		"names that are computed": {
			config: rules.Config{
				Weight: `number(partition.signals, partition.topic, 1) + ` +
					`partition.signals[partition.topic] + len(partition.signals)`,
			},
		},
	}

	for name, c := range cases {
		a := strategy.Cooperative(mustNew(t, c.config))
		if got := strings.Join(strategy.SignalsOf(a), " "); got != c.want {
			t.Errorf("%s: SignalsOf = %q, want %q", name, got, c.want)
		}
	}
}

// Signals reflects a replaced file even before the next assignment.
func TestSignalsOfFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "r.yaml")
	write := writer(t, path)
	write("name: r\n")
	f, err := rules.Open(path, quiet)
	if err != nil {
		t.Fatal(err)
	}

	steps := []struct{ text, want string }{
		{text: "name: r\nweight: partition.lag + 1\n", want: "lag"},
		{text: "name: r\nweight: partition.rate + 10\n", want: "rate"},
		{text: "name: r\nweight: partition.lagg + 100\n", want: "rate"}, // invalid, so the old rules stay
		{text: "name: r\n", want: ""},
	}

	for _, c := range steps {
		write(c.text)
		if got := strings.Join(strategy.SignalsOf(f), " "); got != c.want {
			t.Errorf("with %q, SignalsOf = %q, want %q", c.text, got, c.want)
		}
	}
}

// measured returns a group in which members a and b subscribe to all the given
// topics. Each topic has two partitions.
func measured(topics ...strategy.Topic) *strategy.Group {
	g := &strategy.Group{Name: "g", Topics: topics}
	var names []string
	for i := range g.Topics {
		g.Topics[i].Partitions = 2
		names = append(names, g.Topics[i].Name)
	}

	for _, id := range []string{"a", "b"} {
		g.Members = append(g.Members, strategy.Member{ID: id, Topics: names})
	}
	return g
}

// withSignal returns a topic that has one signal.
func withSignal(topic, signal string, values ...float64) strategy.Topic {
	return strategy.Topic{Name: topic, Signals: map[string][]float64{signal: values}}
}

func withWeights(topic strategy.Topic, weights ...float64) strategy.Topic {
	topic.Weights = weights
	return topic
}

// The weight rule uses a signal only if all topics have it. If a topic lacks
// the signal, all partitions count equally and a warning is logged.
func TestWeightsBySignals(t *testing.T) {
	bareT, bareU := strategy.Topic{Name: "t"}, strategy.Topic{Name: "u"}
	cases := []struct {
		name, weight string
		group        *strategy.Group
		even         bool   // whether both members must get the same number of partitions
		warning      string // words of the warning, if there must be one
	}{
		{
			name:   "lag",
			weight: `partition.lag + 1`,
			group:  measured(withSignal("t", "lag", 100, 1), withSignal("u", "lag", 1, 1)),
		},
		{
			name:   "lag goes before weights",
			weight: `partition.lag`,
			group:  measured(withWeights(withSignal("t", "lag", 100, 1), 1, 1), withSignal("u", "lag", 1, 1)),
		},
		{
			name:   "zero lag",
			weight: `partition.lag`,
			group:  measured(withSignal("t", "lag", 0, 0), withSignal("u", "lag", 0, 0)),
			even:   true,
		},
		{
			name:   "zero lag plus one",
			weight: `partition.lag + 1`,
			group:  measured(withSignal("t", "lag", 0, 0), withSignal("u", "lag", 0, 0)),
			even:   true,
		},
		{
			name:   "weights stand in for lag",
			weight: `partition.lag`,
			group:  measured(withWeights(bareT, 100, 1), withWeights(bareU, 1, 1)),
		},
		{
			name:    "weights of some topics",
			weight:  `partition.lag`,
			group:   measured(withWeights(bareT, 100, 1), bareU),
			warning: "topic has no weights topic=u",
		},
		{
			name:    "weights of none",
			weight:  `partition.weight`,
			group:   measured(bareT, bareU),
			even:    true,
			warning: "topic has no weights topic=t",
		},
		{
			name:    "neither lag nor weights",
			weight:  `partition.topic == "t" ? 100 * partition.lag : 1`,
			group:   measured(bareT, bareU),
			even:    true,
			warning: "topic lacks a signal that the weight rule needs signal=lag topic=t",
		},
		{
			name:    "lag of some topics",
			weight:  `partition.lag + 1`,
			group:   measured(withSignal("t", "lag", 100, 1), bareU),
			even:    true,
			warning: "topic lacks a signal that the weight rule needs signal=lag topic=u",
		},
		{
			name:    "lag of some, weights of others",
			weight:  `partition.lag + 1`,
			group:   measured(withSignal("t", "lag", 100, 1), withWeights(bareU, 1, 1)),
			even:    true,
			warning: "topic lacks a signal that the weight rule needs signal=lag topic=u",
		},
		{
			name:   "lag of some, that is not looked at",
			weight: `partition.weight`,
			group:  measured(withWeights(withSignal("t", "lag", 1, 1), 100, 1), withWeights(bareU, 1, 1)),
		},
		{
			name:    "no rate",
			weight:  `partition.rate + partition.lag`,
			group:   measured(withSignal("t", "lag", 100, 1)),
			even:    true,
			warning: "topic lacks a signal that the weight rule needs signal=rate topic=t",
		},
		{
			name:    "a signal of some",
			weight:  `partition.signals.x + 1`,
			group:   measured(bareT, withSignal("u", "x", 100, 1)),
			even:    true,
			warning: "topic lacks a signal that the weight rule needs signal=x topic=t",
		},
		{
			name:    "a signal with a default",
			weight:  `number(partition.signals, "x", 1)`,
			group:   measured(bareT, withSignal("u", "x", 100, 1)),
			warning: "a signal that a rule reads is missing; using the default signal=x",
		},
		{
			name:   "the rule checks for the signal",
			weight: `"x" in partition.signals ? partition.signals[partition.topic == "" ? "y" : "x"] : 1`,
			group:  measured(bareT, withSignal("u", "x", 100, 1)),
		},
		{
			name:   "active",
			weight: `partition.active ? 100 : 1`,
			group:  measured(withSignal("t", "active", 0, 7), withSignal("u", "active", 0, 0)),
		},
		{
			name:   "no topic has the signal active",
			weight: `partition.active ? 100 : 1`,
			group:  measured(bareT, bareU),
			even:   true,
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var log strings.Builder
			logger := slog.New(slog.NewTextHandler(&log, nil))
			a := mustNew(t, rules.Config{Weight: c.weight, Tolerance: -1, Hysteresis: -1, Logger: logger})

			for range 2 { // the second call must not repeat the warning
				answer, err := a.Assign(t.Context(), c.group)
				if err != nil {
					t.Fatal(err)
				}
				if even := answer.Count("a") == answer.Count("b"); even != c.even {
					t.Errorf("Assign = %v, want equal counts: %t", answer.Members, c.even)
				}
			}

			lines := strings.Split(strings.TrimSpace(log.String()), "\n")
			if len(lines) > 1 {
				t.Errorf("log = %q, want at most one line", lines)
			}
			if c.warning == "" && lines[0] != "" {
				t.Errorf("log = %q, want nothing", lines[0])
			}
			for word := range strings.FieldsSeq(c.warning) {
				if !strings.Contains(lines[0], word) {
					t.Errorf("log = %q, want it to contain %q", lines[0], word)
				}
			}
		})
	}
}

// Topics without subscribers or partitions need no signals.
func TestUnreadTopicsNeedNoSignals(t *testing.T) {
	g := measured(withSignal("t", "lag", 100, 1))
	g.Topics = append(g.Topics, strategy.Topic{Name: "unread", Partitions: 3}, strategy.Topic{Name: "void"})
	g.Members[0].Topics = []string{"t", "void"}
	g.Topics[0].Partitions = 4
	g.Topics[0].Signals["lag"] = []float64{100, 1, 1, 1}
	var log strings.Builder
	a := mustNew(t, rules.Config{Weight: `partition.lag`, Logger: slog.New(slog.NewTextHandler(&log, nil))})

	answer, err := a.Assign(t.Context(), g)

	if err != nil || answer.Count("a") == answer.Count("b") {
		t.Errorf("Assign = %v, %v, want unequal counts, by lag", answer.Members, err)
	}
	if log.Len() > 0 {
		t.Errorf("log = %q, want nothing", log.String())
	}
}

func TestRulesReadMemberSignalsAndLeaderRacks(t *testing.T) {
	cases := map[string]struct {
		config rules.Config
		want   string
	}{
		"a signal with a default": {
			config: rules.Config{Capacity: `number(member.signals, "cpu", 1)`},
			want:   "a[0] b[1 2 3]",
		},
		"a signal without a default": {
			config: rules.Config{Capacity: `member.signals.cpu`},
			want:   "a[] b[0 1 2 3]",
		},
		"the member's uptime": {
			config: rules.Config{Capacity: `member.uptime >= 600 ? 1 : 0`},
			want:   "a[0 1 2 3] b[]",
		},
		"the group's uptime": {
			config: rules.Config{Capacity: `member.uptime >= group.uptime - 0.5 ? 1 : 0`},
			want:   "a[0 1 2 3] b[]",
		},
		"the leader's rack": {
			config: rules.Config{
				Eligible: `member.id == "a" && partition.leader_rack == "r" || ` +
					`member.id == "b" && partition.leader_rack == ""`,
			},
			want: "a[0 3] b[1 2]",
		},
		"active as a flag and as a number": {
			config: rules.Config{Together: `partition.active`, Weight: `partition.signals.active`},
			want:   "a[1 3] b[0 2]",
		},
	}

	for name, c := range cases {
		g := group(map[string]string{"a": "", "b": ""}, 1, 1, 1, 1)
		g.Members[0].Uptime = time.Hour
		g.Members[1].Uptime = time.Minute
		g.Members[1].Signals = map[string]float64{"cpu": 3}
		g.Topics[0].LeaderRacks = []string{"r", "", "", "r"}
		g.Topics[0].Signals = map[string][]float64{"active": {0, 1, 0, 2}}
		before := g.Clone()

		answer, err := mustNew(t, c.config).Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}

		if got := render(g, &answer); got != c.want {
			t.Errorf("%s: Assign = %s, want %s", name, got, c.want)
		}
		if !maps.EqualFunc(g.Topics[0].Signals, before.Topics[0].Signals, slices.Equal) {
			t.Errorf("%s: signals after Assign = %v, want them unchanged", name, g.Topics[0].Signals)
		}
	}
}

// Different members must not share a cache key, even if their capacity and
// uptime concatenate to the same digits.
func TestMembersAreToldApart(t *testing.T) {
	a := mustNew(t, rules.Config{Eligible: `member.capacity < 10 && member.uptime > 10`})
	g := &strategy.Group{Name: "g", Topics: []strategy.Topic{{Name: "t", Partitions: 1}}, Members: []strategy.Member{
		{ID: "a", Topics: []string{"t"}, Capacity: 12, Uptime: 5 * time.Second},
		{ID: "b", Topics: []string{"t"}, Capacity: 1, Uptime: 25 * time.Second},
	}}

	answer, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	if got := render(g, &answer); got != "a[] b[0]" {
		t.Errorf("Assign = %s, want a[] b[0]", got)
	}
}
