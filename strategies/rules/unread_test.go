package rules_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

func TestAllowUnread(t *testing.T) {
	const excludes = "eligible: partition.topic != 'audit'\n"
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "audit", Partitions: 2}, {Name: "orders", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"audit", "orders"}}},
	}
	for text, want := range map[string]string{
		excludes: "[false false]",
		excludes + "allow_unread: partition.topic == 'audit'":                "[true true]",
		excludes + "allow_unread: partition.topic == 'audit'\nbalance: load": "[true true]",
		excludes + "allow_unread: partition.number == 1":                     "[false true]",
		excludes + "allow_unread: 1 % partition.number == 0":                 "for partition audit-0",
		"allow_unread: 1 % partition.number == 0":                            "for partition audit-0",
		"limit: 3\nallow_unread: true":                                       "[true]",
		"allow_unread: true":                                                 "[]",
	} {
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
