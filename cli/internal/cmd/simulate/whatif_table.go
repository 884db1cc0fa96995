package simulate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/strategy"
)

// appendWhatIf writes the strategies side by side if the terminal is wide
// enough, else one below the other.
func appendWhatIf(dst []byte, list []comparison, term output.Terminal) []byte {
	grid := whatIfGrid(list)
	if len(list) == 1 || term.Width == 0 || grid.Width() <= term.Width {
		dst = grid.Append(dst, term)
	} else {
		for k := range list {
			if k > 0 {
				dst = append(dst, '\n')
			}
			dst = whatIfGrid(list[k:k+1]).Append(dst, term)
		}
	}
	legend := output.Legend{"OWN MAX": "the highest load in the strategy's own weights, by which HELPS goes"}
	dst = append(legend.Append(dst, term, grid), '\n')
	return appendWhatIfAdvice(dst, list, term)
}

// appendWhatIfAdvice says which group sizes help, and what none can help with.
func appendWhatIfAdvice(dst []byte, list []comparison, term output.Terminal) []byte {
	var floors []string
	for _, c := range list {
		dst = term.Line(dst, output.Plain, c.summary())
		if c.hasLag() {
			dst = term.Line(dst, output.Plain, c.lagSummary())
		}

		// Strategies share their floor, unless one leaves partitions unread.
		if advice := c.floorAdvice(); advice != "" && !slices.Contains(floors, advice) {
			floors = append(floors, advice)
		}
	}

	for _, advice := range floors {
		dst = term.Line(dst, output.Changed, advice)
	}
	return dst
}

// whatIfGrid returns a table with a row for each group size, and a set of
// columns for each strategy.
func whatIfGrid(list []comparison) *output.Grid {
	// If one strategy needs UNASSIGNED or OWN MAX, all get that column.
	columns := []output.Column{
		{Above: "MAX", Title: "LOAD"}, {Above: "MIN", Title: "LOAD"}, {Title: "SKEW"},
		{Above: "IDLE", Title: "MEMBERS"},
	}
	showUnassigned := slices.ContainsFunc(list, func(c comparison) bool { return c.unassigned() })
	if showUnassigned {
		columns = append(columns, output.Column{Title: "UNASSIGNED"})
	}
	showOwnMax := slices.ContainsFunc(list, func(c comparison) bool {
		return slices.ContainsFunc(c.WhatIf, func(o outcome) bool { return o.ownMax() != o.Max })
	})
	if showOwnMax {
		columns = append(columns, output.Column{Title: "OWN MAX"})
	}

	grid := &output.Grid{Columns: []output.Column{{Title: "MEMBERS", Right: true}}}
	for k := range list {
		for _, column := range columns {
			column.Right, column.Group = true, list[k].Strategy
			grid.Columns = append(grid.Columns, column)
		}
		grid.Columns = append(grid.Columns, output.Column{Title: "HELPS", Group: list[k].Strategy})

		// MAX-LAG comes after HELPS, because it does not decide that verdict.
		if list[k].hasLag() {
			grid.Columns = append(grid.Columns, output.Column{Title: "MAX-LAG", Right: true, Group: list[k].Strategy})
		}
	}

	for i := range list[0].WhatIf {
		row := []output.Cell{{Text: strconv.Itoa(list[0].WhatIf[i].Members)}}
		for k := range list {
			result := &list[k].WhatIf[i]
			row = append(row,
				output.Cell{Text: output.Number(result.Max)}, output.Cell{Text: output.Number(result.Min)},
				output.Cell{Text: output.Number(result.Skew)}, output.Faults(result.Idle))
			if showUnassigned {
				row = append(row, output.Faults(result.Unassigned-result.Intended))
			}
			if showOwnMax {
				row = append(row, output.Cell{Text: output.Number(result.ownMax())})
			}
			row = append(row, helpsCell(result))
			if result.MaxLag != nil {
				row = append(row, output.Cell{Text: output.Number(*result.MaxLag)})
			}
		}
		grid.Row(row...)
	}
	return grid
}

func helpsCell(o *outcome) output.Cell {
	switch {
	case !o.Helps:
		return output.Unknown()
	case o.Unassigned > o.Intended:
		return output.Cell{Text: "yes"}
	}
	return output.Cell{Text: "yes", Style: output.Good}
}

// unassigned reports whether any group size leaves partitions unassigned that
// the policy means to be read.
func (c *comparison) unassigned() bool {
	return slices.ContainsFunc(c.WhatIf, func(o outcome) bool { return o.Unassigned > o.Intended })
}

// summary lists the group sizes that lower the highest load or the number of
// unassigned partitions.
func (c *comparison) summary() string {
	// Beside a sentence about lag, "load" would pass for lag too.
	load := "the highest load"
	if first := &c.WhatIf[0]; first.counted != nil && first.Policy.Balances != strategy.BalancesWeight {
		load += " by partition count"
	}

	name := output.Clean(c.Strategy)
	sizes := c.sizes(func(o *outcome) bool { return o.Helps })
	if c.unassigned() {
		load += " or the number of unassigned partitions"
	}

	if sizes == "" {
		return name + ": no group size lowers " + load
	}
	return name + ": " + load + " falls with " + sizes
}

// sizes lists the group sizes that pass a test, or returns "" if none does.
func (c *comparison) sizes(passes func(*outcome) bool) string {
	var sizes []int32
	for i := range c.WhatIf {
		if passes(&c.WhatIf[i]) {
			sizes = append(sizes, int32(c.WhatIf[i].Members))
		}
	}

	if sizes == nil {
		return ""
	}
	return strings.ReplaceAll(output.Numbers(sizes), ",", ", ") + " members"
}

// A partitionLag is the lag of one partition.
type partitionLag struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Lag       float64 `json:"lag"`
}

// exceeds orders partitions by lag. Names break ties, so that the order of a
// map cannot.
func (p partitionLag) exceeds(other partitionLag) bool {
	return cmp.Or(
		cmp.Compare(other.Lag, p.Lag), cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Partition, other.Partition)) < 0
}

// lagFloor returns the assigned partition with the most lag, if it alone has at
// least an even share. Otherwise more members could still help, and it returns
// nil.
func lagFloor(lags report.Lags, a *strategy.Assignment) *partitionLag {
	var worst partitionLag
	total := 0.0
	for _, list := range a.Members {
		for _, t := range list {
			for _, partition := range t.Partitions {
				p := partitionLag{t.Topic, partition, lags.Of(t.Topic, partition)}
				total += p.Lag
				if p.exceeds(worst) {
					worst = p
				}
			}
		}
	}

	if total == 0 || worst.Lag*float64(len(a.Members)) < total {
		return nil
	}
	return &worst
}

// floorAdvice says why no group size has less lag than the floor, or returns ""
// if there is none.
func (c *comparison) floorAdvice() string {
	floor := c.LagFloor
	if floor == nil {
		return ""
	}
	return fmt.Sprintf("More members cannot bring the highest lag below %s: partition %s:%d alone has that much, "+
		"and only one member can read it.", output.Number(floor.Lag), output.Clean(floor.Topic), floor.Partition)
}

// hasLag reports whether the outcomes have lags.
func (c *comparison) hasLag() bool { return c.WhatIf[0].MaxLag != nil }

// lagSummary lists the group sizes that lower the highest lag.
func (c *comparison) lagSummary() string {
	name := output.Clean(c.Strategy)
	sizes := c.sizes(func(o *outcome) bool { return o.lowersLag })
	if sizes == "" {
		return name + ": no group size lowers the highest lag"
	}
	return name + ": the highest lag falls with " + sizes
}
