package simulate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/advice"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// evenHostsName stands for sticky with each member's host in a label.
const evenHostsName = "sticky?host=LABEL"

// A hostLoad is what the members on one host own.
type hostLoad struct {
	Members    int     `json:"members"`
	Partitions int     `json:"partitions"`
	Lag        float64 `json:"lag,omitempty"`
}

// hostLoads maps hosts to their loads. Members without one are under "".
type hostLoads map[string]hostLoad

// A hostReport has the load of each host. It is the JSON field "hosts".
type hostReport struct {
	Now   hostLoads `json:"now"`   // with the partitions that members own in the input
	After hostLoads `json:"after"` // after the last step
	Even  hostLoads `json:"even"`  // after the last step, if sticky knew the hosts
}

// hostMeter measures the hosts of a group with pods.
type hostMeter struct {
	hosts     map[string]string // by member ID
	lags      report.Lags
	now, even hostLoads
}

// newHostMeter returns nil unless members share hosts. result is any of the case's
// results.
func newHostMeter(ctx context.Context, s *source.Case, result *simulation.Result) (*hostMeter, error) {
	if !s.HasPods() {
		return nil, nil
	}

	h := &hostMeter{hosts: result.Hosts, lags: report.LagsOf(&s.Scenario.Group)}
	start, err := strategy.Tabulate(result.Steps[0].Group)
	if err != nil {
		return nil, err
	}
	h.now = h.measure(start.Group, start.Assignment(start.Keepers()).Members)

	// Only this copy gets the label. The previews must see what a real leader sees.
	end := report.LastStep(result).Group.Clone()
	for i := range end.Members {
		m := &end.Members[i]
		m.Labels = nil
		if host := h.hosts[m.ID]; host != "" {
			m.Labels = map[string]string{"host": host}
		}
	}
	evened, err := sticky.Assignor{Host: "host"}.Assign(ctx, end)
	if err != nil {
		return nil, err
	}
	h.even = h.measure(end, evened.Members)
	return h, nil
}

func (h *hostMeter) measure(g *strategy.Group, owned map[string][]strategy.TopicPartitions) hostLoads {
	loads := hostLoads{}
	for _, m := range g.Members {
		load := loads[h.hosts[m.ID]]
		load.Members++
		load.Partitions += strategy.Count(owned[m.ID])
		load.Lag += h.lags.Total(owned[m.ID])
		loads[h.hosts[m.ID]] = load
	}
	return loads
}

// report returns the hosts' loads in a result, or nil for a nil meter.
func (h *hostMeter) report(result *simulation.Result) *hostReport {
	if h == nil {
		return nil
	}
	last := report.LastStep(result)
	return &hostReport{Now: h.now, After: h.measure(last.Group, last.Assignment.Members), Even: h.even}
}

// extremes returns the fewest and the most partitions on a host.
func (l hostLoads) extremes() span {
	var counts []int
	for _, load := range l {
		counts = append(counts, load.Partitions)
	}
	if counts == nil {
		return span{}
	}
	return span{slices.Min(counts), slices.Max(counts)}
}

// hostAdvice says how to even the hosts, if no strategy has done so and the
// group's client may have a way. Otherwise it returns "". origin is nil unless
// the group is real.
func (c *outcomes) hostAdvice(origin *source.Origin, group *description.Group) string {
	var best span
	var result *simulation.Result
	for i, found := range c.findings {
		if found.hosts == nil {
			return ""
		}
		if _, unknown := found.hosts.After[""]; unknown {
			return "" // those members may or may not share a host
		}

		// In a tie, the advice is for the strategy that the group has.
		after := found.hosts.After.extremes()
		gain := best.to - best.from - (after.to - after.from)
		if result == nil || gain > 0 || gain == 0 && origin != nil && c.results[i].Strategy == group.Model {
			best = after
			result = c.results[i]
		}
	}

	evened := c.findings[0].hosts.Even
	even := evened.extremes()
	if even.to-even.from >= best.to-best.from {
		return ""
	}

	var remedies []string
	if origin != nil && best.from == 0 {
		remedies = append(remedies, advice.FillHosts(group, result.Strategy, report.LastStep(result), len(evened)))
	}

	// Neither the broker's assignors nor other clients' read labels.
	if origin == nil || !origin.BrokerAssigned && !c.noRevisions {
		remedies = append(remedies, fmt.Sprintf("Only assignkit has %s, which gives them %s if each member sends "+
			"its host in that label. To preview that, add --host-label host --strategy 'sticky?host=host'.",
			evenHostsName, even.words()))
	}

	text := strings.TrimSpace(strings.Join(remedies, " "))
	if text == "" {
		return ""
	}
	return fmt.Sprintf("With %s, hosts get %s partitions each. %s", result.Strategy, best.words(), text)
}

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
