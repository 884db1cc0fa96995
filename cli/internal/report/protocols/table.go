package protocols

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/internal/words"
)

// Milliseconds converts a duration to fractional milliseconds, for JSON output.
func Milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// Span formats a duration for display: 31 ms, 2.99 s, 14.0 min.
func Span(d time.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d < time.Second:
		return output.Number(float64(d.Round(time.Millisecond/10))/float64(time.Millisecond)) + " ms"
	case d < 10*time.Minute:
		return strconv.FormatFloat(d.Seconds(), 'f', 2, 64) + " s"
	}
	return strconv.FormatFloat(d.Minutes(), 'f', 1, 64) + " min"
}

// SpanCell returns a cell that shows a duration as [Span] does. Its value is in
// seconds.
func SpanCell(d time.Duration) output.Cell { return output.Formatted(Span(d), d.Seconds()) }

// columns lists the cost columns, which follow the strategy and protocol.
var columns = []struct {
	title, help string
	cell        func(protosim.Cost) output.Cell
}{
	{"ROUNDS", "rebalances (zookeeper: most attempts by a member; consumer: epochs)",
		func(c protosim.Cost) output.Cell { return output.Figure(c.Rounds) }},
	{"SETTLED", "time until the group is stable again, in the slowest step",
		func(c protosim.Cost) output.Cell { return SpanCell(c.Settle) }},
	{"LONGEST GAP", "longest time that any partition went unprocessed",
		func(c protosim.Cost) output.Cell { return SpanCell(c.LongestGap) }},
	{"UNOWNED", "time that partitions went unprocessed, summed over partitions",
		func(c protosim.Cost) output.Cell { return SpanCell(c.Unowned) }},
	{"TWICE", "time that two members processed the same partition, summed", twice},
	{"DISTURBED", "members that had to stop a partition, even if they got it back",
		func(c protosim.Cost) output.Cell { return output.Figure(c.Disturbed) }},
	{"REQUESTS", "requests sent by members, not counting routine heartbeats",
		func(c protosim.Cost) output.Cell { return output.Figure(c.Requests) }},
}

func twice(c protosim.Cost) output.Cell {
	if c.Double > 0 {
		return SpanCell(c.Double).In(output.Bad)
	}
	return SpanCell(c.Double)
}

// Append writes each protocol's total cost over all steps after step 0. Wide
// output adds a table for each step.
func Append(dst []byte, all []Costs, events []string, wide bool, term output.Terminal) []byte {
	if len(all) == 0 {
		return dst
	}

	severalStrategies := slices.ContainsFunc(all, func(c Costs) bool { return c.Strategy != all[0].Strategy })
	table := grid(all, severalStrategies, total)
	table.Caption = "rebalance cost by protocol"
	if n := len(events) - 1; n > 1 {
		table.Caption += fmt.Sprintf(", over the %d steps after the start", n)
	}
	dst = append(table.Append(dst, term), '\n')
	for i := range all {
		dst = remarks(dst, &all[i], total(&all[i]), term)
	}

	// With a single step after the start, its table would repeat the total.
	if wide && len(events) > 2 {
		for step := 1; step < len(events); step++ {
			table := grid(all, severalStrategies, func(c *Costs) protosim.Cost { return c.Steps[step] })
			table.Caption = output.Clean(events[step])
			table.Legend = nil
			dst = append(table.Append(dst, term), '\n')
		}
	}
	return dst
}

// Table returns the total costs as a table for an HTML page.
func Table(caption string, all []Costs) output.Grid {
	table := grid(all, true, total)
	table.Caption = caption
	return *table
}

// total sums up the steps. Step 0 counts only if there is no other.
func total(c *Costs) protosim.Cost { return Sum(c.Steps[min(1, len(c.Steps)-1):]) }

func grid(all []Costs, withStrategy bool, cost func(*Costs) protosim.Cost) *output.Grid {
	g := &output.Grid{}
	if withStrategy {
		g.Columns = append(g.Columns, output.Column{Title: "STRATEGY"})
	}
	g.Columns = append(g.Columns, output.Column{Title: "PROTOCOL"})

	costs := make([]protosim.Cost, len(all))
	for i := range all {
		var row []output.Cell
		if withStrategy {
			row = append(row, output.Cell{Text: output.Clean(all[i].Strategy)})
		}
		g.Row(append(row, output.Cell{Text: string(all[i].Protocol)})...)
		costs[i] = cost(&all[i])
	}

	for _, c := range columns {
		g.AddFigures(c.title, c.help, func(i int) output.Cell { return c.cell(costs[i]) })
	}
	return g
}

// remarks warns about members that ran out of retries and partitions that were
// left without an owner.
func remarks(dst []byte, c *Costs, sum protosim.Cost, term output.Terminal) []byte {
	if sum.GaveUp > 0 {
		text := fmt.Sprintf("%s: %s gave up and own nothing until the next change", c.Protocol,
			words.Count(sum.GaveUp, "member"))
		dst = term.Line(dst, output.Bad, text)
	}
	if sum.Orphaned > 0 {
		text := fmt.Sprintf("%s: %s without an owner at the end", c.Protocol, words.Count(sum.Orphaned, "partition"))
		dst = term.Line(dst, output.Bad, text)
	}
	return dst
}
