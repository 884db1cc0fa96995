package simulate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/advice"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/source"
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
