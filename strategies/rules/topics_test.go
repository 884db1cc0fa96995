package rules_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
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
