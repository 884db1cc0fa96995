package main

import (
	"strings"
	"testing"
)

func TestSummary(t *testing.T) {
	r := &Report{
		Rows: []Row{
			{Scenario: "join", Brokers: 1, Client: ours, Runs: []Run{{Moved: []float64{40}, Kept: []float64{50}}}},
			{Scenario: "join", Brokers: 1, Client: "peer", Runs: []Run{{Moved: []float64{100}, Kept: []float64{25}}}},
			{Scenario: "consumer-join", Brokers: 1, Client: ours, Runs: []Run{{Moved: []float64{55}}}},
			{Scenario: "join", Brokers: 3, Client: "left out", Runs: []Run{{Moved: []float64{1}}}},
			{Scenario: "workers", Brokers: 1, Client: ours, Runs: []Run{{Pool: &Pool{Rate: 90, Bound: 100}}}},
			{Scenario: "workers", Brokers: 1, Client: franzName, Runs: []Run{{Pool: &Pool{Rate: 80, Bound: 100}}}},
		},
		Loads: []Load{
			{Client: recordReader, CPU: []float64{100}, Rate: []float64{30}},
			{Client: franzReader, CPU: []float64{400}, Rate: []float64{20}},
			{Client: valueReader, CPU: []float64{300}},
			{Client: franzValueReader, CPU: []float64{600}},
			{Client: reuseReader, CPU: []float64{120}},
			{Client: franzPoolsReader, CPU: []float64{500}},
		},
	}
	var b strings.Builder
	if err := r.writeSummary(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"| peer | 2.5 × (100 ms) | 0.5 × (25 ms) |", "| assignkit | 1.0 × (55 ms) |",
		"| workers | share of the bound | 0.90 (90 records/s) | 0.80 (80 records/s) |",
		"| 100 B, 8 partitions | 0.25 × | 1.50 × | – | – | – |\n\n| records |",
		"| 100 B, 8 partitions | 0.50 × | 0.20 × | – | 0.24 × |"} {
		if !strings.Contains(b.String(), want) || strings.Contains(b.String(), "left out") {
			t.Errorf("want %q, and only one broker:\n%s", want, &b)
		}
	}
	r.Rows[1].Problem = "it hangs"
	if err := r.writeSummary(&b); err == nil || !strings.Contains(err.Error(), "peer failed: it hangs") {
		t.Errorf("with a failed peer: %v", err)
	}
}
