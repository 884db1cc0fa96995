package bench

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// These durations are assumptions, except where [Profiles] cites a source.
const (
	sessionTimeout       = 45 * time.Second // Kafka's default session timeout
	staticSessionTimeout = 60 * time.Second // a common session timeout for static members, to cover a restart
	readyDelay           = 5 * time.Second  // the time between one pod's join and the next pod's stop
)

// A pod holds the members of one process, which stop and start together. They
// are all static or all dynamic.
type pod []strategy.Member

// id tells one start of a dynamic pod from all others.
func (p pod) id() string { return p[0].ID }

func (p pod) isDynamic() bool { return isDynamic(p[0]) }

// pods simulates a deployment whose pods stop and start.
type pods struct {
	clock
	random   *rand.Rand
	list     []pod                    // running or restarting pods, in order
	starts   map[string]int           // the number of starts, by original member id
	starting map[string]bool          // ids of pods that are about to join for the first time
	replaced func(m *strategy.Member) // if set, changes a member when it restarts
	roster   *roster                  // nil unless the group is a user's; list[i] then fills slot i
}

func isDynamic(m strategy.Member) bool { return m.InstanceID == "" }

// newPods creates n pods of one member, which subscribes to all topics.
// Workloads with different streams draw different random numbers from the same
// seed.
func newPods(seed, stream uint64, n int) *pods {
	p := &pods{random: rand.New(rand.NewPCG(seed, stream)), starts: map[string]int{}, starting: map[string]bool{}}
	for range n {
		p.add()
	}
	return p
}

// add adds a pod that is not running yet.
func (p *pods) add() pod {
	var added pod
	if p.roster != nil {
		added = p.roster.start(len(p.list))
	} else {
		id := fmt.Sprintf("pod-%d", len(p.starts)+1)
		p.starts[id] = 1
		added = pod{{ID: id, Generation: strategy.NoGeneration}}
	}

	p.list = append(p.list, added)
	return added
}

// member returns the only member of pod i in a built-in workload.
func (p *pods) member(i int) *strategy.Member { return &p.list[i][0] }

// members returns a copy of the members of all pods.
func (p *pods) members() []strategy.Member { return slices.Concat(p.list...) }

// static gives all members instance ids.
func (p *pods) static() {
	for i := range p.list {
		p.member(i).InstanceID = p.member(i).ID
	}
}

// downtime returns a random downtime for a restarting pod. The distribution is
// log-normal, with a median of 15 s and a 95th percentile of 35 s.
func (p *pods) downtime() time.Duration {
	const (
		median   = 15
		high     = 35
		quantile = 1.6448536269514722 // the standard normal distribution's 95th percentile
	)
	spread := math.Log(float64(high)/median) / quantile
	seconds := median * math.Exp(spread*p.random.NormFloat64())

	// Rounding hides floating-point differences between CPUs.
	return time.Duration(math.Round(seconds*10)) * time.Second / 10
}

// within returns a random duration shorter than d.
func (p *pods) within(d time.Duration) time.Duration {
	return time.Duration(p.random.Int64N(int64(d/time.Millisecond))) * time.Millisecond
}

// renew gives pod i its members after a restart. A static member keeps its id.
func (p *pods) renew(i int) {
	if p.roster != nil {
		p.list[i] = p.roster.start(i)
		return
	}

	// A scheduled leave may still hold the old pod.
	p.list[i] = slices.Clone(p.list[i])
	member := p.member(i)
	if p.replaced != nil {
		p.replaced(member)
	}
	if member.InstanceID != "" {
		return
	}

	// A dynamic member gets a new id each time: pod-3, pod-3~2, pod-3~3.
	original, _, _ := strings.Cut(member.ID, "~")
	p.starts[original]++
	member.ID = fmt.Sprintf("%s~%d", original, p.starts[original])
}

// stop shuts pod i down gracefully and restarts it after a downtime. The
// optional callback runs once the pod has rejoined. Static members leave the
// group only if their sessions expire.
func (p *pods) stop(i int, then func()) {
	old := p.list[i]
	downtime := p.downtime()

	removed := old.isDynamic() || downtime > staticSessionTimeout
	switch {
	case old.isDynamic():
		p.leave(old)
	case removed:
		p.after(staticSessionTimeout, func() { p.expire(old) })
	}

	p.after(downtime, func() {
		p.start(i, removed)
		if then != nil {
			then()
		}
	})
}

// start rejoins pod i, with new members if the group has removed its old ones.
func (p *pods) start(i int, removed bool) {
	p.renew(i)
	if !removed {
		p.returned(p.list[i])
		return
	}
	p.join(p.list[i])
}

// roll restarts all pods, with up to atOnce restarts in progress. Each
// replacement must be ready before the next pod stops. The optional callback
// runs once the last replacement is ready.
func (p *pods) roll(atOnce int, then func()) {
	next := 0
	remaining := len(p.list)
	var restartNext func()
	restartNext = func() {
		if next == len(p.list) {
			return
		}
		i := next
		next++

		p.stop(i, func() {
			p.after(readyDelay, restartNext)
			remaining--
			if remaining == 0 && then != nil {
				p.after(readyDelay, then)
			}
		})
	}

	// Each restart triggers another, so starting atOnce of them keeps that many
	// going.
	for range min(atOnce, len(p.list)) {
		p.after(p.within(time.Second), restartNext) // each pod first finishes its record in flight
	}
}

// surge replaces all pods, with up to atOnce replacements in progress. Each
// old pod stops after its replacement has joined. A static pod restarts
// in place, because two members cannot share an instance id.
func (p *pods) surge(atOnce int) {
	next := 0
	var replaceNext func()
	replaceNext = func() {
		if next == len(p.list) {
			return
		}
		i := next
		next++

		if !p.list[i].isDynamic() {
			p.stop(i, func() { p.after(readyDelay, replaceNext) })
			return
		}

		old := p.list[i]
		p.after(p.downtime(), func() {
			p.start(i, true)
			p.after(readyDelay, func() {
				p.leave(old)
				replaceNext()
			})
		})
	}

	for range min(atOnce, len(p.list)) {
		replaceNext()
	}
}

// sequence runs the scheduled events on a group that starts with the current
// members.
func (p *pods) sequence(topics []strategy.Topic) *Sequence {
	// Copy the members first, because the scheduled actions change them.
	start := strategy.Group{Name: "bench", Topics: topics, Members: p.members()}
	p.run()
	return p.clock.sequence(start)
}

// deploy is like sequence, for events that replace each pod once.
func (p *pods) deploy(topics []strategy.Topic) *Sequence {
	sequence := p.sequence(topics)
	sequence.Deploy = slices.ContainsFunc(p.list, pod.isDynamic)
	return sequence
}
