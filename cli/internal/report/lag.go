package report

import (
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// lagMeasures returns the columns for the highest and lowest member lag. They
// use the lag at step 0, so partitions added by later events count as zero.
func lagMeasures(start *strategy.Group) []measure {
	lags := map[string][]float64{}
	for _, t := range start.Topics {
		lags[t.Name] = t.Signals[strategy.SignalLag]
	}
	column := func(title string, pick func([]int64) int64) measure {
		return measure{title: title, about: evenness, cell: func(s *simulation.Step) output.Cell {
			var sums []int64
			for _, owned := range s.Assignment.Members {
				var sum int64
				for _, tp := range owned {
					for _, p := range tp.Partitions {
						if lag := lags[tp.Topic]; int(p) < len(lag) {
							sum += int64(lag[p])
						}
					}
				}
				sums = append(sums, sum)
			}
			if sums == nil {
				return output.Cell{Text: unknown, Style: output.Faint}
			}
			return output.Cell{Text: strconv.FormatInt(pick(sums), 10)}
		}}
	}
	return []measure{column("MAX-LAG", slices.Max), column("MIN-LAG", slices.Min)}
}
