package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/measure"
	"github.com/assignkit/assignkit/strategy"
)

// Lags holds the lag of each partition, by topic.
type Lags map[string][]float64

// LagsOf returns a group's lags, or nil if no partition has any.
func LagsOf(g *strategy.Group) Lags {
	all := Lags{}
	total := 0.0
	for _, t := range g.Topics {
		all[t.Name] = t.Signals[strategy.SignalLag]
		for _, lag := range all[t.Name] {
			total += lag
		}
	}

	if total == 0 {
		return nil
	}
	return all
}

// Of returns a partition's lag. One that an event has added has none.
func (l Lags) Of(topic string, partition int32) float64 {
	if known := l[topic]; int(partition) < len(known) {
		return known[partition]
	}
	return 0
}

// Total returns the lag of a member that owns these partitions.
func (l Lags) Total(owned []strategy.TopicPartitions) (sum float64) {
	for _, t := range owned {
		for _, partition := range t.Partitions {
			sum += l.Of(t.Topic, partition)
		}
	}
	return sum
}

// Totals returns the lag of each member, in no order.
func (l Lags) Totals(a *strategy.Assignment) (totals []float64) {
	for _, owned := range a.Members {
		totals = append(totals, l.Total(owned))
	}
	return totals
}

// lagMeasures returns the columns for the highest and lowest member lag, by the
// lags at step 0.
func lagMeasures(start *strategy.Group) []measure.Column {
	lags := LagsOf(start)
	column := func(title string, pick func([]float64) float64) measure.Column {
		cell := func(s measure.Step) output.Cell {
			totals := lags.Totals(&s.Assignment)
			if totals == nil {
				return output.Unknown()
			}
			return output.Figure(int64(pick(totals)))
		}
		const help = "highest and lowest total lag of a member"
		return measure.Column{Title: title, Help: help, About: measure.Evenness, Cell: cell}
	}
	return []measure.Column{column("MAX-LAG", slices.Max), column("MIN-LAG", slices.Min)}
}
