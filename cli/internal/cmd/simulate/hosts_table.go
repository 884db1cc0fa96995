package simulate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/internal/words"
)

// A hostColumn holds the hosts' loads at one moment, or under one strategy.
type hostColumn struct {
	title string
	loads hostLoads
}

// A hostTable is the hosts' loads as terminals and pages show them.
type hostTable struct {
	hosts   []string
	now     hostLoads
	columns []hostColumn // the present owners if there are any, and then each strategy
	lag     bool
	omitted int // the number of hosts left out
}

// hostTable returns nil if the case has no hosts to show.
func (c *outcomes) hostTable(full bool) *hostTable {
	first := c.findings[0].hosts
	if first == nil {
		return nil
	}

	t := &hostTable{now: first.Now}
	if first.Now.extremes().to > 0 {
		t.columns = append(t.columns, hostColumn{"NOW", first.Now})
	}
	for i, r := range c.results {
		t.columns = append(t.columns, hostColumn{r.Strategy, c.findings[i].hosts.After})
	}

	evensHosts := func(c hostColumn) bool { return strings.Contains(c.title, "host=") }
	if !slices.ContainsFunc(t.columns, evensHosts) {
		t.columns = append(t.columns, hostColumn{evenHostsName, first.Even})
	}

	all := maps.Clone(first.Now)
	maps.Copy(all, first.After)
	t.hosts = slices.SortedFunc(maps.Keys(all), words.CompareNatural)
	if t.hosts[0] == "" { // the members without a host come last
		t.hosts = append(t.hosts[1:], "")
	}
	hasLag := func(host string) bool { return first.Now[host].Lag > 0 || first.After[host].Lag > 0 }
	t.lag = slices.ContainsFunc(t.hosts, hasLag)

	// Of many hosts, those with the most and the fewest partitions matter.
	if !full && len(t.hosts) > report.MaxRows {
		slices.SortStableFunc(t.hosts, func(a, b string) int { return all[b].Partitions - all[a].Partitions })
		t.omitted = len(t.hosts) - shownMembers
		t.hosts = slices.Delete(t.hosts, shownMembers/2, shownMembers/2+t.omitted)
	}
	return t
}

// members returns a host's number of members at the end, and before if that differs.
func (t *hostTable) members(host string) string {
	now, after := t.now[host].Members, t.columns[len(t.columns)-1].loads[host].Members
	if now == after {
		return strconv.Itoa(now)
	}
	return fmt.Sprintf("%d -> %d", now, after)
}

// load returns a host's partitions in a column, with their lag if there is any.
func (t *hostTable) load(column hostColumn, host string) string {
	load, present := column.loads[host]
	switch {
	case !present:
		return "-"
	case t.lag:
		return fmt.Sprintf("%d (%.0f)", load.Partitions, load.Lag)
	}
	return strconv.Itoa(load.Partitions)
}

func (t *hostTable) title() string {
	if t.lag {
		return "partitions per host (and their lag)"
	}
	return "partitions per host"
}

// grid returns a row for each host.
func (t *hostTable) grid() *output.Grid {
	g := &output.Grid{Caption: t.title(), Columns: []output.Column{{Title: "HOST"}}}
	for _, host := range t.hosts {
		g.Row(output.Cell{Text: output.Clean(cmp.Or(host, "(unknown)"))})
	}

	g.AddFigures("MEMBERS", "", func(i int) output.Cell { return output.Cell{Text: t.members(t.hosts[i])} })
	for _, column := range t.columns {
		load := func(i int) output.Cell { return output.Cell{Text: t.load(column, t.hosts[i])} }
		g.AddFigures(output.Clean(column.title), "", load)
	}
	return g
}

func (t *hostTable) omission() string {
	return "... and " + words.Count(t.omitted, "more host") + " in between"
}

// append writes the table for a terminal. A nil table writes nothing.
func (t *hostTable) append(dst []byte, term output.Terminal) []byte {
	if t == nil {
		return dst
	}

	g := t.grid()
	if t.omitted > 0 {
		g.Heading(t.omission() + "; --full shows them")
	}
	return g.Append(append(dst, '\n'), term)
}

// page returns the table for an HTML report.
func (t *hostTable) page() output.Grid {
	g := t.grid()
	g.Caption = "Hosts: " + g.Caption
	if t.omitted > 0 {
		g.Notes = []string{t.omission()}
	}
	return *g
}
