package workload

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

const (
	// catchUpTime is the seconds in which added members should clear a backlog.
	catchUpTime = 240
	// mostGrowth is the most that a single member may multiply the members by.
	mostGrowth = 2
	// longDelay is the delay, in seconds, at which one member alone puts its
	// group behind. A shorter one may be a burst, which more members would not
	// prevent.
	longDelay = 30
)

// A Need is what the reports say about a group's size at one moment.
type Need struct {
	Estimate   float64 // the members that the work and the backlog need, at the present speed
	Members    float64 // the members that the group has
	Required   float64 // see [Required]; 0 without constraints
	Throughput float64 // records finished per second

	Behind, Failing, SlowedDown, Unmeasured bool
}

// A memberLoad adds up the reports of one member.
type memberLoad struct {
	arrivals, utilisation, backlog float64
	hot                            bool // one partition nearly fills its slots
}

// Need returns the need of a group with these members and partitions.
func (s *Survey) Need(members []strategy.Member, partitions []strategy.TopicPartition) Need {
	need := Need{Members: float64(len(members))}
	need.Unmeasured = slices.ContainsFunc(partitions, func(p strategy.TopicPartition) bool {
		_, reported := s.Reports[p]
		return !reported
	})

	loads := map[Writer]memberLoad{}
	var work []float64
	reported := slices.SortedFunc(maps.Keys(s.Reports), strategy.TopicPartition.Compare)
	usualCost := s.costWithoutFailures(reported)
	// More members do not help one that fails while others work, as a bad image
	// does.
	failsAlone := func(w Writer) bool { return s.newest[w].Failing && usualCost > 0 }

	// A partition needs enough capacity for its arrivals, or to clear its
	// backlog within catchUpTime, whichever is more.
	for _, p := range reported {
		report := s.Reports[p]
		member := s.Members[report.Writer]
		if failsAlone(report.Writer) {
			work = append(work, report.Arrivals*usualCost)
		} else {
			work = append(work, max(report.Work(), TargetUtilisation*report.Backlog()/catchUpTime))
		}

		need.Unmeasured = need.Unmeasured || report.Unmeasured
		load := loads[report.Writer]
		load.arrivals += report.Arrivals
		load.utilisation += member.Utilisation(report.Work())
		load.backlog += report.Backlog()
		load.hot = load.hot || report.Work() > TargetUtilisation*member.PartitionSpeed
		loads[report.Writer] = load
	}

	// Only current members show the group's state. Reports may also come from
	// members that have left.
	var present []Member
	var uneven, delays float64
	for i := range members {
		writer := WriterOf(members[i].ID, members[i].InstanceID)
		load, reports := loads[writer]
		if !reports {
			continue
		}

		report := s.newest[writer]
		member := s.Members[writer]
		if !failsAlone(writer) {
			present = append(present, member)
		}
		need.Failing = need.Failing || report.Failing
		lasts := load.backlog > 0 && max(report.Delay, load.backlog/member.Speed) >= LeastDelay
		need.Behind = need.Behind || lasts || report.Delay >= longDelay
		delays += report.Delay

		// A member without a delay reports no throughput, as that equals its
		// arrivals.
		if report.Delay > 0 {
			need.Throughput += report.Throughput
		} else {
			need.Throughput += load.arrivals
		}

		// Where work is not balanced, the whole group must grow by an
		// overloaded member's factor to relieve it. No growth relieves a hot
		// partition.
		if load.backlog >= LeastDelay*member.Speed && load.utilisation > 1 && !load.hot && !failsAlone(writer) {
			uneven = max(uneven, need.Members*min(mostGrowth, load.utilisation/TargetUtilisation))
		}
	}
	need.Behind = need.Behind || delays >= LeastDelay*need.Members

	usual := typical(present)
	need.Estimate = usual.needed(work)
	need.SlowedDown = usual.Slowdown >= ClearlySlower
	// Members beyond one per partition would be idle.
	need.Estimate = max(need.Estimate, min(uneven, float64(len(work))))
	return need
}

// costWithoutFailures returns a record's mean cost on the members that do not
// fail, or 0 if they have measured none.
func (s *Survey) costWithoutFailures(partitions []strategy.TopicPartition) float64 {
	var work, arrivals float64
	for _, p := range partitions {
		if r := s.Reports[p]; !s.newest[r.Writer].Failing && r.Cost > 0 {
			work += r.Work()
			arrivals += r.Arrivals
		}
	}
	if arrivals == 0 {
		return 0
	}
	return work / arrivals
}
