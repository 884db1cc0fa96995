//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"text/tabwriter"
	"time"
)

// memoryBound is the number of bytes that a row may use, beside what it prints.
const memoryBound = 500e6

// A result is what one row cost at one size.
type result struct {
	*usage
	name    string
	group   dimensions
	bound   time.Duration
	problem string // why the run did not end as expected, or ""
}

// share returns the larger of the shares that the row used of its two bounds.
func (r result) share() float64 {
	return max(r.CPU.Seconds()/r.bound.Seconds(), float64(r.Memory)/(memoryBound+float64(r.stdout.total)))
}

var stopped = regexp.MustCompile(`"stopped":"[a-z]+`)

// remark returns the row's problem. Otherwise it says if a limit on work ended
// the search, which a short time would hide.
func (r result) remark() string {
	if r.problem == "" && stopped.Match(r.stdout.head) {
		return "a limit on work decided the result"
	}
	return r.problem
}

// report prints the rows that failed or are past a bound, or else all rows, the
// worst first. It returns an error if there are rows of the former kind.
func report(out io.Writer, results []result, all bool) error {
	slices.SortStableFunc(results, func(a, b result) int { return cmp.Compare(b.share(), a.share()) })

	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ROW\tGROUP\tCPU\tBOUND\tMEMORY\tPRINTED\tOF BOUND\t")
	bad := 0
	for _, r := range results {
		if r.problem != "" || r.share() > 1 {
			bad++
		} else if !all {
			continue
		}
		fmt.Fprintf(table, "%s\t%d x %d\t%.2f s\t%g s\t%d MB\t%d MB\t%.0f%%\t%s\n",
			r.name, r.group.members, r.group.partitions, r.CPU.Seconds(), r.bound.Seconds(),
			r.Memory/1e6, r.stdout.total/1e6, 100*r.share(), r.remark())
	}
	if err := table.Flush(); err != nil {
		return err
	}

	if bad > 0 {
		return fmt.Errorf("%d of %d rows failed or are past a bound", bad, len(results))
	}
	_, err := fmt.Fprintf(out, "all %d rows are within their bounds\n", len(results))
	return err
}
