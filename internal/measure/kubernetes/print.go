package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// none fills a cell whose figure does not apply.
const none = "-"

// A column prints one figure.
type column struct {
	title string
	cell  func(*result) string
}

var columns = []column{
	{"loads", func(r *result) string { return fmt.Sprintf("%.2f", r.Loads) }},
	{"cold", func(r *result) string { return strconv.Itoa(r.Cold) }},
	{"delay", func(r *result) string { return inSeconds(r.Delay) + " s" }},
	{"lost", func(r *result) string { return strconv.Itoa(r.Lost) }},
	{"rollout", func(r *result) string { return fmt.Sprintf("%.0f s", r.rollout.Seconds()) }},
	{"stop", func(r *result) string { return inSeconds(r.stop) + " s" }},
	{"good pods stopped", func(r *result) string {
		if r.undo == nil {
			return none
		}
		return strconv.Itoa(r.undo.stopped)
	}},
	{"replicas", func(r *result) string {
		if !r.setup.autoscaled {
			return none
		}
		return strconv.Itoa(r.peak())
	}},
	{"peak after undo", func(r *result) string {
		if !r.setup.autoscaled || r.undo == nil {
			return none
		}
		return strconv.Itoa(r.mostReplicas)
	}},
	{"alerts", func(r *result) string { return cmp.Or(strings.Join(r.alerts, " "), none) }},
	{"slowest write", func(r *result) string { return inSeconds(r.slowestWrite) + " s" }},
}

func inSeconds(d time.Duration) string { return fmt.Sprintf("%.1f", d.Seconds()) }

// cell returns a result's text in a column.
func (r *result) cell(c column) string {
	if r.err != nil {
		return none
	}
	return c.cell(r)
}

// summary returns the figures, or the error, as one line.
func (r *result) summary() string {
	if r.err != nil {
		return r.err.Error()
	}
	var parts []string
	for _, c := range columns {
		if r.cell(c) != none {
			parts = append(parts, c.title+" "+r.cell(c))
		}
	}
	return strings.Join(parts, ", ")
}

func (r *result) verdict() string {
	switch {
	case r.err != nil:
		return "failed"
	case len(r.misses) > 0:
		return "missed"
	case !r.setup.hasLimits():
		return "control"
	default:
		return "met"
	}
}

// printResults prints a Markdown table, without the columns that apply to no
// result.
func printResults(w io.Writer, results []*result) error {
	if len(results) == 0 {
		return nil
	}
	rows := [][]string{{"experiment", "limits"}}
	for _, r := range results {
		rows = append(rows, []string{r.setup.String(), r.verdict()})
	}
	for _, c := range columns {
		if !slices.ContainsFunc(results, func(r *result) bool { return r.cell(c) != none }) {
			continue
		}
		rows[0] = append(rows[0], c.title)
		for i, r := range results {
			rows[i+1] = append(rows[i+1], r.cell(c))
		}
	}

	var text strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&text, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&text, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	_, err := io.WriteString(w, text.String())
	return err
}
