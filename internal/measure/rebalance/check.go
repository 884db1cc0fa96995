package main

import (
	"fmt"
	"strings"
)

// A Verdict is the outcome of one correctness check of assignkit's consumer.
type Verdict struct {
	Target   string `json:"target"`
	Outcome  string `json:"outcome"`
	Measured string `json:"measured"`
}

const (
	reached = "reached"
	missed  = "missed"
)

// check returns the verdicts on assignkit's results. It does not judge speed.
func (r *Report) check() (list []Verdict) {
	add := func(client, target, problem string) {
		switch {
		case !strings.HasPrefix(client, ours):
		case problem != "":
			list = append(list, Verdict{target, missed, problem})
		default:
			list = append(list, Verdict{target, reached, "no fault"})
		}
	}
	for i := range r.Rows {
		row := &r.Rows[i]
		target := fmt.Sprintf("%s, %s, %s commits", row.Scenario, brokersText(row.Brokers), row.Commits)
		add(row.Client, target, row.faults())
	}
	for _, s := range r.Shapes {
		for _, l := range s.Loads {
			add(l.Client, s.Name+", "+l.Client, l.Problem)
		}
	}
	return list
}

// faults describes what went wrong in a row's runs, or returns "".
func (r *Row) faults() string {
	var list []string
	if r.Problem != "" {
		list = append(list, r.Problem)
	}
	for i := range r.Runs {
		run := &r.Runs[i]
		count := func(n int, what string) {
			if n != 0 {
				list = append(list, fmt.Sprintf("run %d: %d %s", i+1, n, what))
			}
		}
		count(run.Lost, "lost")
		if !strings.HasPrefix(r.Scenario, crashName) { // a crash repeats uncommitted records
			count(run.Repeated, "repeated")
		}
		if run.Pool != nil {
			count(run.Pool.Disordered, "out of key order")
		}
		if c := run.Coordinator; c != nil {
			count(c.Failed+run.Uncommitted, "commits failed or missing")
			count(c.Callbacks, "callbacks")
			count(int(c.After-c.Before), "new generations")
		}
	}
	return strings.Join(list, "; ")
}
