//go:build linux

package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestMain(m *testing.M) {
	runAsChild()
	os.Exit(m.Run())
}

// Each command and each policy runs once. The test leaves out the rows that
// need Java, a plugin or a large input.
func TestRowsEndAsExpected(t *testing.T) {
	tune.Slow(t)
	tune.NoRace(t, "the rows run in other programs")
	d := dimensions{members: 6, partitions: 24, topics: 4}
	leftOut := regexp.MustCompile(`^(jar|refuse)-|/plugin:|/(double|unequal|capacities|few|crowded)/`)
	o := options{
		seed: 1, sizes: []size{{name: "tiny", plain: d, pairwise: d}}, dir: t.TempDir(), progress: io.Discard,
		selected: func(name string) bool { return !leftOut.MatchString(name) },
	}

	results, err := measureAll(t.Context(), o)

	if err != nil || len(results) == 0 {
		t.Fatalf("measureAll() = %d rows, %v, want rows and no error", len(results), err)
	}
	for _, r := range results {
		if r.problem != "" || r.Memory == 0 {
			t.Errorf("%s: %d bytes and the problem %q, want some bytes and no problem", r.name, r.Memory, r.problem)
		}
	}
}

func TestReportHasRowsPastABoundWorstFirst(t *testing.T) {
	results := []result{
		{name: "within", usage: &usage{CPU: time.Second / 2}},
		{name: "prints", usage: &usage{Memory: 2 * memoryBound, stdout: capture{total: 2 * memoryBound}}},
		{name: "failed", usage: &usage{}, problem: "exit code 1"},
		{name: "slow", usage: &usage{CPU: 2 * time.Second}},
		{name: "large", usage: &usage{Memory: 3 * memoryBound}},
	}
	for i := range results {
		results[i].bound = time.Second
	}
	var out strings.Builder

	err := report(&out, results, false)

	got := strings.Join(regexp.MustCompile(`(?m)^[a-z]+`).FindAllString(out.String(), -1), " ")
	if want := "large slow failed"; got != want || err == nil {
		t.Errorf("report() printed %q and returned %v, want %q and an error", got, err, want)
	}
}
