package rules_test

import (
	"strings"
	"testing"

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
