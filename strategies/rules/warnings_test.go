package rules_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestMisspeltTopicWarnsOnce(t *testing.T) {
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "payments", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"payments"}}},
	}
	warnings := map[string]int{
		`partition.topic != "payment"`:               1,
		`partition.topic not in ["Paymnets"]`:        1,
		`partition.topic == "payments"`:              0,
		`partition.topic != "shipments"`:             0,
		`partition.topic in ["payment", "payments"]`: 0,
		`partition.topic startsWith "payment"`:       0,
		`member.labels.topic != "payment"`:           0,
	}

	for rule, want := range warnings {
		var log strings.Builder
		a, err := rules.New(rules.Config{Name: "pci", Eligible: rule, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			if answer, err := a.Assign(t.Context(), g); err != nil || len(answer.Unassigned) > 0 {
				t.Errorf("%s: Assign = %v, %v; want all partitions assigned", rule, answer, err)
			}
		}

		if got := strings.Count(log.String(), "similar=payments"); got != want {
			t.Errorf("%s: %d warnings, want %d", rule, got, want)
		}
	}
}

func TestAllowUnread(t *testing.T) {
	const excludes = "eligible: partition.topic != 'audit'\n"
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "audit", Partitions: 2}, {Name: "orders", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"audit", "orders"}}},
	}

	// Each value is an error, or the unassigned partitions' Intended flags.
	cases := map[string]string{
		excludes: "[false false]",
		excludes + "allow_unread: partition.topic == 'audit'":                "[true true]",
		excludes + "allow_unread: partition.topic == 'audit'\nbalance: load": "[true true]",
		excludes + "allow_unread: partition.number == 1":                     "[false true]",
		excludes + "allow_unread: 1 % partition.number == 0":                 "for partition audit-0",
		"allow_unread: 1 % partition.number == 0":                            "for partition audit-0",
		"limit: 3\nallow_unread: true":                                       "[true]",
		"allow_unread: true":                                                 "[]",
	}

	for text, want := range cases {
		a, err := rules.Parse("p.yaml", []byte("name: p\n"+text))
		if err != nil {
			t.Fatal(err)
		}

		result, err := strategy.Cooperative(a).Assign(t.Context(), g)

		var intended []bool
		for _, u := range result.Unassigned {
			intended = append(intended, u.Intended)
		}
		got := fmt.Sprint(intended)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("with %q, Intended = %s, want %s", text, got, want)
		}
	}
}

func TestAllowUnreadHoldsWhereRulesAreTheConstraints(t *testing.T) {
	const text = "name: p\neligible: partition.topic != 'audit'\nallow_unread: partition.number == 1"
	path := filepath.Join(t.TempDir(), "p.yaml")
	err := os.WriteFile(path, []byte(text), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	file, err := rules.Open(path, nil)
	if err != nil {
		t.Fatal(err)
	}

	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "audit", Partitions: 2}, {Name: "orders", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"audit", "orders"}}},
	}
	first := func(c strategy.Choice) *strategy.Member { return c.Members[0] }

	for _, a := range []strategy.Assignor{
		sticky.Assignor{Within: file}, load.Assignor{Within: file}, strategy.ChooseWithin("first", file, first),
	} {
		result, err := a.Assign(t.Context(), g)
		if u := result.Unassigned; err != nil || len(u) != 2 || u[0].Intended || !u[1].Intended {
			t.Errorf("%s: unassigned, error = %+v, %v, want two, and only the second intended", a.Name(), u, err)
		}
	}
}
