package faultsim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
)

// A generator makes random choices from a seed.
type generator struct {
	rng    *rand.Rand
	strict bool
	names  int
	offers [][]string // the assignor lists that processes may offer
	two    bool       // the simulation has two topics
	plain  bool       // hand-over is disabled for all processes
	racks  bool       // some processes have racks

	pattern bool // most processes subscribe by regex, and topics are created and deleted
}

func newGenerator(seed uint64, strict bool) *generator {
	return &generator{rng: rand.New(rand.NewPCG(seed, 2)), strict: strict}
}

func (d *generator) below(n int) int { return d.rng.IntN(n) }

func (d *generator) one(of ...string) string { return of[d.below(len(of))] }

// pools holds sets of assignor lists. Each simulation picks one set, and each
// process offers one list from it. All lists in a set have an assignor in
// common.
var pools = [][][]string{
	{nil}, {nil}, {nil}, {nil}, {{"range"}}, {{"sticky"}},
	{{"cooperative-sticky", "range"}}, {{"cooperative-range"}}, {{"own-sticky"}},
	{nil, {"cooperative-sticky", "range"}},
	{nil, {"sticky", "cooperative-sticky"}},
	{{"range"}, {"cooperative-sticky", "range"}},
	{nil, {"cooperative-range", "cooperative-sticky"}},
}

// eager reports whether any process may rebalance eagerly. Such a process
// cannot rejoin during a callback. The group therefore becomes stable only if
// callbacks finish within the rebalance timeout.
func (d *generator) eager() bool {
	return slices.ContainsFunc(d.offers, func(names []string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, "cooperative-") })
	})
}

// spec generates a random process configuration. In a simulation without faults
// (strict mode), callbacks finish within the rebalance timeout.
func (d *generator) spec() Spec {
	d.names++
	spec := Spec{
		Name:     fmt.Sprintf("m%d", d.names),
		Offers:   d.offers[d.below(len(d.offers))],
		Seed:     d.rng.Uint64(),
		Callback: time.Duration(1+d.below(50)) * time.Millisecond,
	}
	if d.below(3) == 0 {
		spec.Instance = "i" + spec.Name
	}

	// A slow callback may outlast the rebalance timeout, except in strict mode
	// and in an eager group, which would not become stable.
	if d.below(3) == 0 {
		most := 6000
		if d.strict || d.eager() {
			most = 1500
		}
		kind := membership.Kind(1 + d.below(3))
		spec.Slow[kind] = time.Duration(d.below(most)) * time.Millisecond
	}

	if d.below(4) == 0 {
		spec.TopicInterval = time.Duration(500+d.below(4000)) * time.Millisecond
	}
	if d.two && d.below(4) == 0 {
		spec.Topics = []string{d.one("t", "u")}
	}
	d.pickJoinSettings(&spec)
	if d.racks {
		spec.Rack = d.one("", "a", "b")
	}
	spec.HandOver = !d.plain && d.below(6) > 0

	// Derive these from the process's seed. Drawing a random number here
	// would change all later random choices.
	spec.Revision = []string{"", "", "a", "a", "b", "b", "c"}[spec.Seed%7]
	if spec.Seed%2 == 0 {
		spec.Prepare = time.Duration(1+spec.Seed/2%6000) * time.Millisecond
	}

	if d.below(6) == 0 {
		spec.Plan = time.Duration(d.below(300)) * time.Millisecond
	}
	if !d.strict {
		d.pickMisbehaviour(&spec)
	} else if spec.Slow[membership.Revoke] > leaveTimeout/membership.LeaveShare {
		spec.Revision = "" // the wait for a successor could leave too little time to revoke
	}
	return spec
}

// pickJoinSettings picks random settings for a process's JoinGroup metadata. It
// also picks how soon the process rejoins after that metadata changes.
func (d *generator) pickJoinSettings(s *Spec) {
	s.Pattern = d.pattern && (s.Instance == "" || !slices.Contains(s.Offers, protocol.StickyName)) && d.below(5) > 0
	if d.below(3) == 0 {
		s.Gather = time.Duration(d.below(400)) * time.Millisecond
	}
	if s.Pattern && d.below(3) > 0 {
		s.First = time.Duration(1+d.below(100)) * time.Millisecond
	}
	if d.below(10) == 0 {
		s.Capacity = int32(1 + d.below(3))
	}
}

// pickMisbehaviour occasionally configures a process to misbehave.
func (d *generator) pickMisbehaviour(s *Spec) {
	switch d.below(40) {
	case 0:
		s.FailAssign = true
	case 1:
		s.FailPlan = true
	case 2:
		s.Garbage = true
	case 3, 4, 5:
		s.Plan = time.Duration(d.below(5500)) * time.Millisecond
	}
}

// changeOrFault generates a random command that changes the group or injects a
// fault.
func (d *generator) changeOrFault() string {
	process := fmt.Sprintf("#%d", d.below(100))

	// The first 13 kinds are ordinary changes. The rest are faults, which
	// strict mode leaves out.
	kinds := 26
	if d.strict {
		kinds = 13
	}

	switch d.below(kinds) {
	case 0, 1, 2:
		return "member " + d.spec().String()
	case 3:
		return "leave " + process + d.one("", " promptly")
	case 4:
		return "leave " + process
	case 5:
		return fmt.Sprintf("grow t %d", 1+d.below(3))
	case 6:
		return "rejoin " + process
	case 7:
		return "leave " + process + " for good"
	case 8:
		return "deploy " + process
	case 9:
		return "drain " + process
	case 10:
		if !d.two {
			return "grow t 1"
		}
		return "subscribe " + process + " " + d.one("t", "u", "t u")
	case 11:
		return fmt.Sprintf("capacity %s %d", process, d.below(4))
	case 12:
		return fmt.Sprintf("topic %s %d", d.one("t", "u", "v"), 1+d.below(6))
	}
	return d.fault(process)
}

// fault generates a command that injects a fault.
func (d *generator) fault(some string) string {
	switch d.below(13) {
	case 0:
		return "kill " + some
	case 1:
		return fmt.Sprintf("restart %s %dms", some, d.below(2000))
	case 2:
		return fmt.Sprintf("pause %s %dms", some, d.below(9000))
	case 3:
		return "break " + some + " group"
	case 4, 5:
		return "break " + some + " offsets"
	case 6:
		return "lose " + some + " " + d.one("Join", "Sync", "Heartbeat", "Commit", "Leave")
	case 7:
		return "kill coordinator"
	case 8:
		return fmt.Sprintf("cut %s %dms", some, d.below(20000))
	case 9:
		return fmt.Sprintf("depose coordinator %dms", d.below(8000))
	case 10:
		return d.onTopic()
	case 11:
		if d.below(4) == 0 {
			return "move coordinator"
		}
	}
	return "kill coordinator in " + d.one("empty", "preparing", "completing", "stable")
}

// onTopic generates a command that deletes or recreates a topic.
func (d *generator) onTopic() string {
	name := "t"
	switch {
	case d.pattern:
		name = d.one("t", "u", "v")
	case d.two:
		name = d.one("t", "u")
	}
	switch d.below(6) {
	case 0, 1:
		return "delete " + name
	case 2:
		return "delete group"
	case 3:
		return fmt.Sprintf("recreate %s %d", name, 1+d.below(9))
	}
	return fmt.Sprintf("topic %s %d", name, 1+d.below(9))
}

// changes generates commands that change one process's subscription and
// capacity while other processes join and leave.
func (d *generator) changes() (list []string) {
	some := fmt.Sprintf("#%d", d.below(100))
	for range 2 + d.below(5) {
		switch d.below(6) {
		case 0:
			list = append(list, fmt.Sprintf("capacity %s %d", some, d.below(4)))
		case 1:
			list = append(list, "leave #"+d.one("1", "2", "3"))
		case 2:
			list = append(list, "member "+d.spec().String())
		default:
			list = append(list, "subscribe "+some+" "+d.one("t", "u", "v", "t u", "t u v", ""))
		}
		list = append(list, fmt.Sprintf("run %dms", d.below(1+d.below(600))))
	}
	return list
}

// lateCommit generates commands that delay a commit at the broker. During the
// delay, the commit's connection breaks and the member keeps processing.
func (d *generator) lateCommit() []string {
	list := []string{
		"hold m1 Commit", "run 400ms", "break m1 offsets", fmt.Sprintf("run %dms", d.below(1200)), "unblock",
	}
	if d.below(2) == 0 {
		list = slices.Insert(list, 4, "idle")
	}
	return list
}

// upgrade generates two rolling deploys that switch assignors. The first offers
// the old and the new assignor, and the second only the new one. A rollback may
// follow.
func (d *generator) upgrade(names int) (commands []string) {
	old := d.one("sticky", "range")
	d.offers = [][]string{{old}}
	bounces := []string{"cooperative-sticky," + old, "cooperative-sticky"}
	if d.below(2) == 0 {
		bounces = append(bounces, "cooperative-sticky,"+old, old)
	}
	for _, offers := range bounces {
		for i := range names {
			commands = append(commands,
				fmt.Sprintf("deploy m%d %s", i+1, offers), fmt.Sprintf("run %dms", 500+d.below(3000)))
			if !d.strict && d.below(6) == 0 {
				commands = append(commands, d.fault(fmt.Sprintf("#%d", d.below(100))))
			}
		}
		commands = append(commands, "run 6s") // lets every process finish the deploy
	}
	return commands
}

// lateHeartbeat generates commands that delay a heartbeat, or lose its
// response, while partitions move.
func (d *generator) lateHeartbeat() []string {
	run := func() string { return fmt.Sprintf("run %dms", d.below(1500)) }
	return []string{
		"grow t 1", run(), d.one("hold", "lose") + " m1 ConsumerHeartbeat", run(), "break m1 group",
		d.one("grow t 2", "leave #1", "subscribe m1 t u"), run(), "unblock",
	}
}

// consumerSpec adapts a generated process to the consumer protocol.
func (d *generator) consumerSpec(fields []string, rotating bool) Spec {
	s := generatedSpec(fields)
	s.Offers = nil
	s.Capacity = 0
	s.Plan = 0
	s.Gather = 0
	s.FailPlan = false
	s.Garbage = false
	s.First = cmp.Or(s.First, 100*time.Millisecond)
	s.Denied = d.below(10) == 0
	if d.below(8) == 0 {
		s.Throttle = time.Duration(1+d.below(300)) * time.Millisecond
	}
	// The hand-over delay and two callbacks must fit into the rebalance
	// timeout. If they did not, the rotating assignor would get members fenced
	// again and again.
	if d.strict || rotating {
		for kind := range s.Slow {
			s.Slow[kind] %= 750 * time.Millisecond
		}
	}
	return s
}
