//go:build e2e

package uneven

import "fmt"

const tableHeader = "| workload | mode | setup | p99 (s) | last 20 s | moves | repeated | lost | member-hours |\n" +
	"|---|---|---|--:|--:|--:|--:|--:|--:|\n"

func printRow(r row) {
	for i, one := range r.results {
		if r.trace {
			r.seed = uint64(i + 1)
			fmt.Printf("\n%v\n%s\n", r.scenario, one.timeline)
		}
		if *eachFlag {
			printMedians(r.scenario, fmt.Sprintf(", seed %d", i+1), r.results[i:i+1])
		}
	}
	printMedians(r.scenario, "", r.results)
}

func printMedians(s scenario, note string, results []result) {
	repeated, lost := 0, 0
	for _, r := range results {
		repeated, lost = repeated+r.repeated, lost+r.lost
	}
	fmt.Printf("| %v | %v | %v%s | %.2f | %.2f | %.0f | %d | %d | %.1f |\n",
		s.profile, s.mode, s.setup, note,
		median(results, func(r result) float64 { return r.p99 }),
		median(results, func(r result) float64 { return r.p99Last }),
		median(results, func(r result) float64 { return float64(r.moves) }),
		repeated, lost,
		median(results, func(r result) float64 { return r.memberHours }))
}
