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

// MedianOf returns the [Median] of one figure of each item.
func MedianOf[T any](list []T, figure func(T) float64) float64 {
	figures := make([]float64, len(list))
	for i, item := range list {
		figures[i] = figure(item)
	}
	return Median(figures)
}
