package workload

import (
	"cmp"
	"maps"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

const (
	// Refresh is how often an owner rewrites a report that has not changed.
	Refresh = 20 * time.Second
	// MaxAge is how long a report stays valid.
	MaxAge = 3 * Refresh
)

// PartitionSignals and MemberSignals compute the load signals, by name.
var (
	PartitionSignals = map[string]func(*Report) float64{
		strategy.SignalLoadWork:     (*Report).Work,
		strategy.SignalLoadBacklog:  (*Report).Backlog,
		strategy.SignalLoadArrivals: func(r *Report) float64 { return r.Arrivals },
		strategy.SignalLoadCost:     func(r *Report) float64 { return r.Cost },
	}
	MemberSignals = map[string]func(Member) float64{
		strategy.SignalLoadSpeed:          func(m Member) float64 { return m.Speed },
		strategy.SignalLoadPartitionSpeed: func(m Member) float64 { return m.PartitionSpeed },
		strategy.SignalLoadSlowdown:       func(m Member) float64 { return m.Slowdown },
		strategy.SignalLoadDelay:          func(m Member) float64 { return m.Delay },
		strategy.SignalLoadBurst:          func(m Member) float64 { return m.Burst },
	}
)

// IsSignal reports whether name is that of a load signal.
func IsSignal(name string) bool { return PartitionSignals[name] != nil || MemberSignals[name] != nil }

// Reports holds the latest report for each of a group's partitions.
type Reports = map[strategy.TopicPartition]Report

// A Survey holds the reports that have not expired.
type Survey struct {
	Reports Reports
	// Members holds each writer's latest load signals.
	Members map[Writer]Member

	newest map[Writer]Report
}

// NewSurvey builds a survey from the reports that have not expired. If one of
// the given members wrote a report, the report's age is measured against that
// member's newest report. This tolerates clock skew.
func NewSurvey(reports Reports, members []strategy.Member, now time.Time) *Survey {
	newest, present := map[Writer]Report{}, map[Writer]bool{}
	for i := range members {
		present[WriterOf(members[i].ID, members[i].InstanceID)] = true
	}
	for _, r := range reports {
		if last, ok := newest[r.Writer]; !ok || r.At.After(last.At) {
			newest[r.Writer] = r
		}
	}
	s := &Survey{Reports: make(Reports, len(reports)), Members: map[Writer]Member{}, newest: newest}
	for p, r := range reports {
		last, until := newest[r.Writer], now
		if present[r.Writer] {
			until = last.At
		}
		if until.Sub(r.At) <= MaxAge {
			s.Reports[p] = r
			s.Members[r.Writer] = last.Member()
		}
	}
	return s
}

// Apply adds the load signals to a group, in new maps. A partition without a
// report gets the mean arrivals and cost of the reported partitions, and one
// without a cost gets their mean cost. A member without reports gets the median
// signals of the other members.
func (s *Survey) Apply(g *strategy.Group) {
	mean := s.meanReport(g)
	for i := range g.Topics {
		t := &g.Topics[i]
		reports := make([]Report, t.Partitions)
		for p := range reports {
			r, ok := s.Reports[strategy.TopicPartition{Topic: t.Name, Partition: int32(p)}]
			if !ok {
				r = mean
			}
			r.Cost = cmp.Or(r.Cost, mean.Cost)
			reports[p] = r
		}
		t.Signals = cloneOrMake(t.Signals)
		for name, value := range PartitionSignals {
			list := make([]float64, len(reports))
			for p := range list {
				list[p] = value(&reports[p])
			}
			t.Signals[name] = list
		}
	}
	members := make([]Member, len(g.Members))
	for i := range members {
		members[i] = s.Members[WriterOf(g.Members[i].ID, g.Members[i].InstanceID)]
	}
	fillUnknown(members, g.Members)
	for i := range g.Members {
		m := &g.Members[i]
		m.Signals = cloneOrMake(m.Signals)
		for name, value := range MemberSignals {
			m.Signals[name] = value(members[i])
		}
	}
}

func cloneOrMake[V any](m map[string]V) map[string]V {
	clone := make(map[string]V, len(m))
	maps.Copy(clone, m)
	return clone
}

// meanReport returns the mean arrivals and cost of the reported partitions. It
// sums in the group's order, so that rounding is reproducible.
func (s *Survey) meanReport(g *strategy.Group) Report {
	var n, arrivals, timed, work float64
	for i := range g.Topics {
		for p := range g.Topics[i].Partitions {
			r, ok := s.Reports[strategy.TopicPartition{Topic: g.Topics[i].Name, Partition: p}]
			if !ok {
				continue
			}
			n++
			arrivals += r.Arrivals
			if r.Cost > 0 {
				timed += r.Arrivals
				work += r.Work()
			}
		}
	}
	if timed == 0 {
		return Report{}
	}
	return Report{Arrivals: arrivals / n, Cost: work / timed}
}
