package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// Profiles returns workloads that model churn reported from production groups.
// Time is simulated. The seed determines which pods stop, when they stop, and
// how long they are down.
func Profiles() []Workload {
	const deploys = "engineering-notes.com, kafka-rebalance-static-membership"
	workloads := make([]Workload, 0, 20)

	paces := []struct {
		name, text string
		atOnce     int
	}{
		{"one", "one pod at a time", 1},
		{"quarter", "a quarter of the pods at a time", deployed / 4},
		{"all", "all pods at once", deployed},
	}
	for _, static := range []bool{false, true} {
		kind, name := "dynamic", "rolling"
		if static {
			kind, name = "static", "rolling/static"
		}
		for _, pace := range paces {
			workloads = append(workloads, Workload{
				Name: name + "/" + pace.name, Source: deploys,
				Summary: fmt.Sprintf("40 %s members, 4 topics of 50 partitions: a deploy replaces %s", kind, pace.text),
				New:     func(seed uint64) (*Sequence, error) { return rolling(seed, static, pace.atOnce), nil },
			})
		}
	}

	add := func(name, source, summary string, f func(seed uint64) *Sequence) {
		generate := func(seed uint64) (*Sequence, error) { return f(seed), nil }
		workloads = append(workloads, Workload{Name: name, Source: source, Summary: summary, New: generate})
	}
	add("surge", deploys+"; Kubernetes Deployments default to a maxSurge of 25%",
		"40 members, 4 topics of 50 partitions: a deploy starts 25% extra pods and stops old pods "+
			"as new ones become ready", surge)
	add("autoscale/any", "kedacore/keda #7517, #7577",
		"20 to 60 members, 3 topics of 42 partitions: the group scales up and back down within a day", autoscaleAny)
	add("autoscale/divisors", "kedacore/keda #7517, #7577",
		"21 to 63 members, 3 topics of 42 partitions: the group scales up and back down within a day, "+
			"using only sizes that divide 126", autoscaleDivisors)
	add("crash", "SOSP'21, Shard Manager; OSDI'23, Conveyor",
		"40 members, 4 topics of 50 partitions: a year with one crash per thousand planned stops, each detected by "+
			"a session timeout", crashes)
	add("flapper", "ClickHouse/ClickHouse #33433",
		"20 members, 4 topics of 50 partitions: one member leaves and rejoins every 8 to 9 s", flapper)
	add("herd", "childe/healer #4",
		"30 members, 4 topics of 30 partitions: all members restart within a second", herd)
	add("growth", "tulios/kafkajs #820",
		"12 members, 30 topics of 1 to 12 partitions: topics gain partitions during a deploy", growth)
	add("mixed", "aio-libs/aiokafka #1176",
		"84 members in 12 processes, 7 topics of 12 to 96 partitions, one topic per member: a deploy replaces "+
			"one process at a time", mixed)
	add("active", "grafana/loki PR 15706, grafana/mimir #14651",
		"20 members, 60 of 1,000 partitions active, each modeled as a topic: one partition becomes active or "+
			"inactive every 10 minutes for a day", active)
	add("switch", "OpenTelemetry Collector #48658, twmb/franz-go #686",
		"40 members, 4 topics of 50 partitions, initially using range: one deploy adds the measured assignor, "+
			"and a second removes range", switching)
	return workloads
}

// Group and topic sizes that the workloads use.
const (
	deployed            = 40 // members that a deploy replaces
	maxGrowthPartitions = 12 // the largest initial topic of the "growth" workload
)

// deployedTopics returns four topics with 200 partitions in total. There are
// several topics so that per-topic balance matters.
func deployedTopics() []strategy.Topic { return topics(4, 50) }

// topics returns n topics of equal size, named topic-1, topic-2 and so on.
func topics(n int, partitions int32) []strategy.Topic {
	list := make([]strategy.Topic, n)
	for i := range list {
		list[i] = strategy.Topic{Name: fmt.Sprintf("topic-%d", i+1), Partitions: partitions}
	}
	return list
}

func rolling(seed uint64, static bool, atOnce int) *Sequence {
	p := newPods(seed, 1, deployed)
	if static {
		p.static()
	}
	p.roll(atOnce, nil)
	return p.deploy(deployedTopics())
}

func surge(seed uint64) *Sequence {
	p := newPods(seed, 2, deployed)
	p.surge(deployed / 4)
	return p.deploy(deployedTopics())
}

func crashes(seed uint64) *Sequence {
	p := newPods(seed, 3, deployed)
	p.crash()
	return p.sequence(deployedTopics())
}

// crash kills pods without a LeaveGroup. The dead member stays in the group
// until its session expires, even if the pod restarts sooner. The rate assumes
// 10 deploys of 40 pods a week, and one crash per 1,000 stops. It is the same
// for any size, so that a small group has crashes too.
func (p *pods) crash() {
	const (
		year           = 52 * 7 * 24 * time.Hour
		crashesPerWeek = 10 * deployed / 1000.0
	)

	var elapsed time.Duration
	dead := map[string]bool{} // by id; a pod that is down cannot crash again
	for {
		// The times between independent crashes are exponentially distributed.
		seconds := p.random.ExpFloat64() / crashesPerWeek * 7 * 24 * 3600
		elapsed += time.Duration(seconds) * time.Second
		if elapsed > year {
			break
		}

		p.after(elapsed, func() {
			i := p.random.IntN(len(p.list))
			old := p.list[i]
			if dead[old.id()] {
				return
			}
			dead[old.id()] = true

			// A static member sends no LeaveGroup in a planned stop either, so
			// its crash looks the same to the group.
			if !old.isDynamic() {
				p.stop(i, func() { delete(dead, old.id()) })
				return
			}

			p.after(sessionTimeout, func() { p.expire(old) })
			p.after(p.downtime(), func() { p.start(i, true) })
		})
	}
}

func flapper(seed uint64) *Sequence {
	p := newPods(seed, 4, 20)
	p.flap()
	return p.sequence(deployedTopics())
}

// flap takes a pod down for half of each cycle. It prefers a dynamic pod,
// because a static one is back before the group notices.
func (p *pods) flap() {
	const cycles = 40
	flapping := p.random.IntN(len(p.list))
	if !p.list[flapping].isDynamic() {
		flapping = max(0, slices.IndexFunc(p.list, pod.isDynamic))
	}
	leaves := p.list[flapping].isDynamic()

	remaining := cycles
	var cycle func()
	cycle = func() {
		remaining--
		if remaining < 0 {
			return
		}

		half := 4*time.Second + p.within(500*time.Millisecond)
		if leaves {
			p.leave(p.list[flapping])
		}
		p.after(half, func() {
			p.start(flapping, leaves)
			p.after(half, cycle)
		})
	}

	p.after(time.Second, cycle)
}

func herd(seed uint64) *Sequence {
	p := newPods(seed, 5, 30)
	p.herd()
	return p.sequence(topics(4, 30))
}

// herd restarts all pods within a second.
func (p *pods) herd() {
	for i := range p.list {
		p.after(p.within(time.Second), func() { p.stop(i, nil) })
	}
}

// growth adds partitions to a third of the topics at random times during a
// deploy. Each of those topics gains half its partition count, plus one.
func growth(seed uint64) *Sequence {
	deployment := newPods(seed, 6, 12)
	initial := topics(30, 0)
	for i := range initial {
		initial[i].Partitions = 1 + deployment.random.Int32N(maxGrowthPartitions)
	}

	current := initial
	for _, i := range deployment.random.Perm(len(initial))[:len(initial)/3] {
		deployment.after(deployment.within(4*time.Minute), func() {
			// The initial group and earlier events keep their own lists.
			next := slices.Clone(current)
			next[i].Partitions += 1 + next[i].Partitions/2
			current = next
			deployment.setTopics(current)
		})
	}

	deployment.roll(1, nil)
	return deployment.deploy(initial)
}

// mixed models pods with several members each, which stop together.
func mixed(seed uint64) *Sequence {
	const processes = 12
	sizes := []int32{12, 24, 24, 36, 48, 60, 96} // assumed partition counts, not reported ones
	list := topics(len(sizes), 0)
	deployment := newPods(seed, 7, processes*len(sizes))
	for i, n := range sizes {
		list[i].Partitions = n
	}

	// A process is a run of consecutive members, one for each topic.
	for i := range deployment.list {
		deployment.member(i).Topics = []string{list[i%len(list)].Name}
	}

	process := 0
	var restartNext func()
	restartNext = func() {
		if process == processes {
			return
		}
		first := process * len(sizes)
		process++

		for i := range sizes {
			deployment.leave(deployment.list[first+i])
		}
		deployment.after(deployment.downtime(), func() {
			for i := range sizes {
				deployment.start(first+i, true)
			}
			deployment.after(readyDelay, restartNext)
		})
	}

	deployment.after(time.Second, restartNext)
	return deployment.deploy(list)
}

// active models a group that reads only a changing subset of its partitions.
// Each partition in that subset is modeled as a separate topic, so that the
// other partitions are not assigned. Each has the signal active, for policies
// that read it.
func active(seed uint64) *Sequence {
	const (
		all     = 1000
		initial = 60
		day     = 24 * time.Hour
	)

	deployment := newPods(seed, 8, 20)
	partition := func(i int) strategy.Topic {
		signals := map[string][]float64{strategy.SignalActive: {1}}
		return strategy.Topic{Name: fmt.Sprintf("partition-%03d", i), Partitions: 1, Signals: signals}
	}

	order := deployment.random.Perm(all) // order[:count] holds the active partitions
	count := initial
	activeTopics := func() []strategy.Topic {
		topics := make([]strategy.Topic, count)
		for i := range topics {
			topics[i] = partition(order[i])
		}
		return topics
	}

	start := activeTopics()
	for elapsed := 10 * time.Minute; elapsed <= day; elapsed += 10 * time.Minute {
		deployment.after(elapsed, func() {
			if deployment.random.IntN(2) == 0 {
				// Activate a random inactive partition.
				other := count + deployment.random.IntN(all-count)
				order[count], order[other] = order[other], order[count]
				count++
			} else {
				// Deactivate a random active partition.
				count--
				other := deployment.random.IntN(count + 1)
				order[count], order[other] = order[other], order[count]
			}
			deployment.setTopics(activeTopics())
		})
	}
	return deployment.sequence(start)
}

// offers is the member label that lists the member's assignors in order of
// preference. The "switch" workload uses it.
const offers = "offers"

// switching models two rolling deploys that replace the range assignor. The
// first deploy adds the measured assignor to each member's list. The second
// removes the range assignor.
func switching(seed uint64) *Sequence {
	deployment := newPods(seed, 10, deployed)
	offer := func(m *strategy.Member, names string) { m.Labels = map[string]string{offers: names} }
	for i := range deployed {
		offer(deployment.member(i), "range")
	}

	deployment.replaced = func(m *strategy.Member) { offer(m, "measured,range") }
	deployment.roll(1, func() {
		deployment.replaced = func(m *strategy.Member) { offer(m, "measured") }
		deployment.roll(1, nil)
	})

	sequence := deployment.sequence(deployedTopics())
	sequence.Other = func(g *strategy.Group) strategy.Assignor {
		if chosen(g) == "range" {
			return rangeassign.Assignor{}
		}
		return nil
	}
	return sequence
}

// chosen returns the assignor that the coordinator selects. That is the first
// assignor in the first member's list that all members support.
func chosen(g *strategy.Group) string {
	if len(g.Members) == 0 {
		return ""
	}

	for name := range strings.SplitSeq(g.Members[0].Labels[offers], ",") {
		lacks := func(m strategy.Member) bool { return !slices.Contains(strings.Split(m.Labels[offers], ","), name) }
		if !slices.ContainsFunc(g.Members, lacks) {
			return name
		}
	}
	return ""
}
