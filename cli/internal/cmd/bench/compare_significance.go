package bench

import (
	"math"
	"slices"
	"sort"
)

// alpha is the significance level for timing differences, as in benchstat.
const alpha = 0.05

// mannWhitney returns the p-value of the two-sided Mann-Whitney U test. Tied
// values get their mean rank.
//
// The result is exact for small samples, even with ties. Large samples use the
// normal approximation.
func mannWhitney(a, b []float64) float64 {
	if len(a) == 0 || len(b) == 0 {
		return 1
	}
	ranks, sum := doubledRanks(a, b)
	if len(ranks) > 50 {
		return normalTail(ranks, sum, len(a))
	}
	return exactTail(ranks, sum, len(a))
}

// doubledRanks returns the ranks of all values, and the rank sum of the first
// sample. Ranks are doubled so that the mean rank of tied values is an integer.
func doubledRanks(a, b []float64) (ranks []int, sum int) {
	all := slices.Sorted(slices.Values(slices.Concat(a, b)))
	rank := func(x float64) int {
		from, _ := slices.BinarySearch(all, x)
		to := sort.Search(len(all), func(i int) bool { return all[i] > x })
		return from + 1 + to // twice the mean rank of the values equal to x
	}

	for _, x := range all {
		ranks = append(ranks, rank(x))
	}
	for _, x := range a {
		sum += rank(x)
	}
	return ranks, sum
}

// exactTail returns the exact p-value of the observed rank sum. That is the
// fraction of n-element subsets of ranks whose sum is at least as far from the
// mean as the observed sum.
func exactTail(ranks []int, sum, n int) float64 {
	total := 0
	for _, r := range ranks {
		total += r
	}
	ways := make([][]float64, n+1) // ways[k][s] counts the k-element subsets whose sum is s
	for k := range ways {
		ways[k] = make([]float64, total+1)
	}
	ways[0][0] = 1
	for _, r := range ranks {
		for k := n; k > 0; k-- {
			for s := total; s >= r; s-- {
				ways[k][s] += ways[k-1][s-r]
			}
		}
	}
	// distance measures how far a rank sum is from the mean. It is scaled by
	// len(ranks) to stay an integer.
	distance := func(s int) int { return max(s*len(ranks)-total*n, total*n-s*len(ranks)) }
	all, apart := 0.0, 0.0
	for s, w := range ways[n] {
		all += w
		if distance(s) >= distance(sum) {
			apart += w
		}
	}
	return apart / all
}

// normalTail approximates exactTail, correcting the variance for ties.
func normalTail(ranks []int, sum, n int) float64 {
	count := float64(len(ranks))
	mean, squares := 0.0, 0.0
	for _, r := range ranks {
		mean += float64(r) / count
	}
	for _, r := range ranks {
		squares += (float64(r) - mean) * (float64(r) - mean)
	}
	m := count - float64(n)
	variance := float64(n) * m / (count * (count - 1)) * squares
	if variance == 0 {
		return 1
	}
	z := math.Max(0, math.Abs(float64(sum)-mean*float64(n))-1) / math.Sqrt(variance) // with continuity correction
	return math.Erfc(z / math.Sqrt2)
}
