//go:build e2e

package uneven

import (
	"math"
	"slices"
)

// The model of Kubernetes' HPA has its default settings. Times are in seconds.
const (
	syncPeriod   = 15
	downWindow   = 300
	hpaTolerance = 0.1
	podStart     = 20
)

// A scaler is the state of an autoscaler.
type scaler struct {
	replicas int
	advice   []int     // the replicas that each sync asked for
	scrapes  []float64 // of the gauge
	starting []float64 // when the pods that were asked for will join
}

// A metric returns the replicas that it asks for, or 0 if it is missing.
type metric func(g *group, live []*member) float64

// neededMetric is the recipe of docs/operate/run-on-kubernetes.md.
func neededMetric(g *group, live []*member) float64 {
	gauge := 0.0
	for _, m := range live {
		gauge = max(gauge, reportedNeed(m.consumer))
	}
	g.scaler.scrapes = append(g.scaler.scrapes, gauge)
	return slices.Max(newest(g.scaler.scrapes, 60/syncPeriod))
}

// lagMetric is KEDA's Kafka scaler, with a lagThreshold of 10.
func lagMetric(g *group, live []*member) float64 {
	var lag int64
	for _, m := range live {
		for _, p := range m.consumer.Stats().Partitions {
			lag += max(0, p.End-max(0, p.Committed))
		}
	}
	return max(1, min(partitions, float64(lag)/10))
}

// cpuMetric aims at 70 %. All handler time counts as CPU time, except for stalls
// and waits for the downstream.
func cpuMetric(g *group, live []*member) float64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	used := 0.0
	for _, m := range live {
		used += min(1, m.cpu/syncPeriod)
		m.cpu = 0
	}
	return max(1, used/0.7)
}

func newest[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

func (g *group) live() []*member {
	return slices.DeleteFunc(slices.Clone(g.members), func(m *member) bool { return m.left })
}

// autoscale is called once a second.
func (g *group) autoscale(t float64) error {
	s := &g.scaler
	if g.setup.metric == nil {
		return nil
	}
	if s.replicas == 0 {
		s.replicas = len(g.members)
		s.advice = []int{s.replicas}
	}
	var c change
	for len(s.starting) > 0 && s.starting[0] <= t {
		s.starting = s.starting[1:]
		c.join++
	}
	if t > 0 && (int(t)+4*int(g.seed))%syncPeriod == 0 {
		live := g.live()
		want := s.decide(g.setup.metric(g, live))
		for ; s.replicas < want; s.replicas++ {
			s.starting = append(s.starting, t+podStart)
		}
		live = slices.DeleteFunc(live, func(m *member) bool { return m.fault != "" }) // a surge pod is no replica
		for ; s.replicas > want; s.replicas-- {                                       // the newest go first
			c.leave = append(c.leave, live[len(live)-1].number)
			live = live[:len(live)-1]
		}
	}
	g.result.replicas = append(g.result.replicas, s.replicas)
	return g.apply(c)
}

// decide returns the number of replicas for a metric's value.
func (s *scaler) decide(value float64) int {
	want := int(math.Ceil(value))
	if value == 0 || math.Abs(value/float64(s.replicas)-1) <= hpaTolerance {
		want = s.replicas
	}
	s.advice = append(s.advice, want)
	return min(slices.Max(newest(s.advice, downWindow/syncPeriod)), max(2*s.replicas, 4), mostMembers)
}
