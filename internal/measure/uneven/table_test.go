//go:build e2e

package uneven

import (
	"fmt"
	"strconv"
)

const tableHeader = "| workload | mode | setup | p99 (s) | last 20 s | moves | last move (s) " +
	"| needed | at most | truth | repeated | lost | most members | member-hours |\n" +
	"|---|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n"

const fewestHeader = "| workload | mode | setup | fewest members | p99 after 20 s (s) |\n|---|---|---|--:|--:|\n"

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
	fmt.Printf("| %v | %v | %v%s | %.2f | %.2f | %.0f | %s | %s | %s | %s | %d | %d | %.0f | %.1f |\n",
		s.profile, s.mode, s.setup, note,
		median(results, func(r result) float64 { return r.p99 }),
		median(results, func(r result) float64 { return r.p99Last }),
		median(results, func(r result) float64 { return float64(r.moves) }),
		orDash(median(results, func(r result) float64 { return r.lastMove })),
		orDash(median(results, func(r result) float64 { return quantile(r.needs, 0.5) })),
		orDash(median(results, func(r result) float64 { return quantile(r.needs, 1) })),
		orDash(median(results, func(r result) float64 { return quantile(r.trueNeeds, 0.5) })),
		repeated, lost,
		median(results, func(r result) float64 { return float64(r.mostMembers) }),
		median(results, func(r result) float64 { return r.memberHours }))
}

func printFewest(r row) {
	members := strconv.Itoa(r.strength)
	if !r.keepsUp() {
		members = "over " + members
	}
	fmt.Printf("| %v | %v | %v | %s | %.2f |\n", r.profile, r.mode, r.setup, members, r.p99Late())
}

func orDash(x float64) string {
	if x == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f", x)
}
