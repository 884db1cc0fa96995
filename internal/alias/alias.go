// Package alias compares slices by address. Members of a group often share one
// list of topics or partitions, and the address shows that without reading the
// elements.
package alias

import "slices"

// Same reports whether a and b are the same slice in memory: they have the same
// start and length. All empty slices, including nil, count as the same.
func Same[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// Equal is like [slices.Equal], but returns true at once if a and b are the
// [Same] slice.
func Equal[T comparable](a, b []T) bool { return Same(a, b) || slices.Equal(a, b) }
