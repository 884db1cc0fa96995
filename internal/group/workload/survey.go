package workload

import (
	"cmp"
	"maps"
	"slices"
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

	newest map[Writer]*Report
}

// NewSurvey builds a survey from the reports that have not expired. If one of
// the given members wrote a report, the report's age is measured against that
// member's newest report. This tolerates clock skew. The survey may share the
// map of reports.
func NewSurvey(reports Reports, members []strategy.Member, now time.Time) *Survey {
	survey := &Survey{Reports: reports, Members: map[Writer]Member{}, newest: map[Writer]*Report{}}
	oldest := now
	for _, report := range reports {
		last := survey.newest[report.Writer]
		if last == nil {
			last = new(Report)
			survey.newest[report.Writer] = last
		}
		if last.At.IsZero() || report.At.After(last.At) {
			*last = report
		}
		if report.At.Before(oldest) {
			oldest = report.At
		}
	}

	present := map[Writer]bool{}
	for i := range members {
		present[WriterOf(members[i].ID, members[i].InstanceID)] = true
	}
	hasExpired := func(w Writer, at time.Time) bool {
		if present[w] {
			return survey.newest[w].At.Sub(at) > MaxAge
		}
		return now.Sub(at) > MaxAge
	}

	// Copy the reports only if one may have expired. None has if even the
	// oldest time is valid for every writer.
	mayExpire := false
	for w, last := range survey.newest {
		mayExpire = mayExpire || hasExpired(w, oldest)
		if !hasExpired(w, last.At) {
			survey.Members[w] = last.Member()
		}
	}
	if mayExpire {
		survey.Reports = maps.Clone(reports)
		maps.DeleteFunc(survey.Reports, func(_ strategy.TopicPartition, r Report) bool {
			return hasExpired(r.Writer, r.At)
		})
	}
	return survey
}

// Apply adds the load signals to a group, in new maps. A partition without a
// report gets the mean arrivals and cost of the reported partitions, and one
// without a cost gets their mean cost. A member without reports gets the median
// signals of the other members.
func (s *Survey) Apply(group *strategy.Group) {
	loads := s.partitionLoads(group)
	mean := meanLoad(loads)
	for i := range loads {
		if !loads[i].reported {
			loads[i] = mean
		}
		loads[i].cost = cmp.Or(loads[i].cost, mean.cost)
	}

	for i := range group.Topics {
		group.Topics[i].Signals = cloneOrMake(group.Topics[i].Signals)
	}
	var report Report
	for name, value := range PartitionSignals {
		values := make([]float64, len(loads))
		for i, load := range loads {
			report.Arrivals = load.arrivals
			report.Cost = load.cost
			report.Waiting = load.waiting
			values[i] = value(&report)
		}

		// The values are in the order of the topics, so each topic takes the
		// next slice.
		for i := range group.Topics {
			n := group.Topics[i].Partitions
			group.Topics[i].Signals[name] = values[:n:n]
			values = values[n:]
		}
	}

	members := make([]Member, len(group.Members))
	for i := range members {
		members[i] = s.Members[WriterOf(group.Members[i].ID, group.Members[i].InstanceID)]
	}
	fillUnknown(members, group.Members)
	for i := range group.Members {
		m := &group.Members[i]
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

// A partitionLoad is the part of a report that partition signals need.
type partitionLoad struct {
	arrivals, cost, waiting float64
	reported                bool
}

// partitionLoads returns the loads of a group's partitions, in order.
func (s *Survey) partitionLoads(g *strategy.Group) []partitionLoad {
	loads := make([]partitionLoad, 0, len(s.Reports))
	for i := range g.Topics {
		for p := range g.Topics[i].Partitions {
			r, ok := s.Reports[strategy.TopicPartition{Topic: g.Topics[i].Name, Partition: p}]
			loads = append(loads, partitionLoad{arrivals: r.Arrivals, cost: r.Cost, waiting: r.Waiting, reported: ok})
		}
	}
	return loads
}

// meanLoad returns the mean arrivals and cost of the reported partitions.
func meanLoad(loads []partitionLoad) partitionLoad {
	var n, arrivals, timed, work float64
	for _, l := range loads {
		if !l.reported {
			continue
		}
		n++
		arrivals += l.arrivals
		if l.cost > 0 {
			timed += l.arrivals
			work += min(l.arrivals*l.cost, maxValue)
		}
	}

	if timed == 0 {
		return partitionLoad{}
	}
	return partitionLoad{arrivals: arrivals / n, cost: work / timed}
}

// WithTypicalSignals gives members without a speed the load signals of a
// typical member, as [Survey.Apply] does for a leader. It adds only the signals
// that matter: those that a measured member has, and a limiting partition
// speed. It does not modify its argument.
func WithTypicalSignals(members []strategy.Member) []strategy.Member {
	measured := func(m strategy.Member) bool { return isPositive(m.Signals[strategy.SignalLoadSpeed]) }
	unmeasured := func(m strategy.Member) bool { return !measured(m) }
	if !slices.ContainsFunc(members, measured) || !slices.ContainsFunc(members, unmeasured) {
		return members
	}

	used := map[string]bool{}
	for _, m := range slices.DeleteFunc(slices.Clone(members), unmeasured) {
		for name := range m.Signals {
			used[name] = true
		}
	}

	members = slices.Clone(members)
	for i, model := range membersOf(members) {
		m := &members[i]
		if measured(*m) {
			continue
		}
		m.Signals = cloneOrMake(m.Signals)
		limits := model.PartitionSpeed < model.Speed
		for name, value := range MemberSignals {
			if used[name] || limits && name == strategy.SignalLoadPartitionSpeed {
				m.Signals[name] = value(model)
			}
		}
	}
	return members
}
