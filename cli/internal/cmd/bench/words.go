package bench

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/internal/words"
)

// enumerate joins the first few items as in a sentence: "a, b and c".
func enumerate(items []string) string {
	const shown = 5
	last := len(items) - 1
	switch {
	case last < 1:
		return strings.Join(items, "")
	case last > shown:
		return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], ", "), len(items)-shown)
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// firstOf names the first of some workloads, and counts the others.
func firstOf(workloads []string) string {
	if len(workloads) == 1 {
		return workloads[0]
	}
	return workloads[0] + " and " + words.Count(len(workloads)-1, "other workload")
}
