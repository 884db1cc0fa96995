package loadreport

import (
	"math"

	"github.com/assignkit/assignkit/internal/group/workload"
)

// tolerance is the relative change above which a report is stored again before
// it has aged.
const tolerance = 0.15

// far reports whether two values differ by more than the tolerance. Values
// below least are compared as if they were that large.
func far(a, b, least float64) bool { return math.Abs(a-b) > tolerance*max(a, b, least) }

// twice reports whether one value is more than twice the other.
func twice(a, b float64) bool { return max(a, b) > 2*min(a, b) }

// partitionDiffers reports whether a report has aged, or whether what it says
// about its partition has changed. The member owns the given number of them.
func partitionDiffers(now, stored *workload.Report, partitions int) bool {
	return now.Writer != stored.Writer ||
		now.At.Sub(stored.At) >= workload.Refresh ||
		loadDiffers(now, stored, partitions)
}

// loadDiffers is like partitionDiffers, but ignores the writer and the time.
func loadDiffers(now, stored *workload.Report, partitions int) bool {
	share := now.Member().Speed / float64(partitions) // an average partition's work on a fully loaded member
	return far(now.Work(), stored.Work(), share) ||
		far(now.Backlog(), stored.Backlog(), 4*share) ||
		now.Unmeasured != stored.Unmeasured ||
		far(now.Gauge.Needed, stored.Gauge.Needed, 0) ||
		now.Gauge.Members != stored.Gauge.Members
}

// memberDiffers reports whether what a report says about its member has
// changed. Readers take that from the member's newest report.
func memberDiffers(now, newest *workload.Report) bool {
	return far(now.Member().Speed, newest.Member().Speed, 0) ||
		twice(now.Delay, newest.Delay) ||
		twice(now.Burst, newest.Burst) ||
		now.Failing != newest.Failing
}
