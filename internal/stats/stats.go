// Package stats summarises the results of repeated runs.
package stats

import "slices"

// Median returns the middle value of a list, or the mean of the middle two. The
// list must not be empty.
func Median(list []float64) float64 {
	sorted := slices.Sorted(slices.Values(list))
	n := len(sorted)
	return sorted[(n-1)/2]/2 + sorted[n/2]/2 // halve first to avoid overflow
}
