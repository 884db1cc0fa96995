package main

import "testing"

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		scenario          string
		run               Run
		outcome, measured string
	}{
		{"join", Run{Moved: []float64{9000}}, reached, "no fault"},
		{"join", Run{Lost: 1, Repeated: 2}, missed, "run 2: 1 lost; run 2: 2 repeated"},
		{"crash-nudge", Run{Repeated: 400}, reached, "no fault"},
		{"crash", Run{Lost: 1}, missed, "run 2: 1 lost"},
		{"workers", Run{Pool: &Pool{Disordered: 2}}, missed, "run 2: 2 out of key order"},
		{failoverName, Run{Coordinator: &Failover{Before: 2, After: 2}}, reached, "no fault"},
		{failoverName, Run{Coordinator: &Failover{Before: 2, After: 4}}, missed, "run 2: 2 new generations"},
		{failoverName, Run{Coordinator: &Failover{Callbacks: 4}}, missed, "run 2: 4 callbacks"},
		{
			failoverName, Run{Uncommitted: 1, Coordinator: &Failover{Failed: 2}},
			missed, "run 2: 3 commits failed or missing",
		},
	} {
		r := Report{Rows: []Row{
			{Scenario: c.scenario, Client: ours, Runs: []Run{{}, c.run}},
			{Scenario: c.scenario, Client: franzName, Problem: "peers are not checked"},
		}}
		if got := r.check(); len(got) != 1 || got[0].Outcome != c.outcome || got[0].Measured != c.measured {
			t.Errorf("got %+v, want %s, %s", got, c.outcome, c.measured)
		}
	}
}
