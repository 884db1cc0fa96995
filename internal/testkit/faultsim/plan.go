package faultsim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Plan lists the [Script] commands of one simulation. It stays runnable if
// any command is removed.
type Plan struct {
	Seed     uint64
	Strict   bool
	Lies     bool   // members send false hand-over hints
	Consumer string // selects the consumer protocol; see [Options.Consumer]
	Setup    []string
	Troubles []string
}

// NewPlan generates a simulation from a seed. One in five simulations has no
// faults, and is checked with [Options.Strict].
func NewPlan(seed uint64) *Plan { return newPlan(seed, seed%5 == 0) }

// newPlan generates a simulation from a seed. Adding or reordering a random
// draw changes the plans of existing seeds.
func newPlan(seed uint64, strict bool) *Plan {
	plan := &Plan{Seed: seed, Strict: strict, Lies: seed%10 == 7 && !strict}
	random := newGenerator(seed, plan.Strict)

	plan.Setup = append(plan.Setup, fmt.Sprintf("topic t %d", 1+random.below(7)))
	random.two = random.below(3) == 0
	if random.two {
		plan.Setup = append(plan.Setup, fmt.Sprintf("topic u %d", 1+random.below(4)))
	}

	random.offers = pools[random.below(len(pools))]
	random.plain = random.below(4) == 0
	random.racks = random.below(5) == 0
	random.pattern = random.below(4) == 0

	// Most groups are small. The occasional large one also gets more
	// partitions.
	members := 1 + random.below(4)
	if random.below(40) == 0 {
		members = 5 + random.below(16)
		plan.Setup[0] = fmt.Sprintf("topic t %d", 7+random.below(20))
	}

	// An upgrade sets the assignor that members start with, so it is generated
	// before them. It takes the place of the random changes below.
	if random.below(12) == 0 {
		plan.Troubles = random.upgrade(members)
	}
	for range members {
		spec := random.spec()
		pause := random.below(40)
		plan.Setup = append(plan.Setup, "member "+spec.String(), fmt.Sprintf("run %dms", pause))
	}
	if len(plan.Troubles) > 0 {
		return plan
	}

	for range 2 + random.below(7) {
		pause := random.below(2500)
		command := random.changeOrFault()
		plan.Troubles = append(plan.Troubles, fmt.Sprintf("run %dms", pause), command)
	}
	if random.below(4) == 0 {
		plan.Troubles = append(plan.Troubles, random.changes()...)
	}
	if !plan.Strict && random.below(8) == 0 {
		plan.Troubles = append(plan.Troubles, random.lateCommit()...)
	}
	return plan
}

// NewConsumerPlan is like [NewPlan], but uses the consumer protocol.
func NewConsumerPlan(seed uint64) *Plan {
	p, d := NewPlan(seed), newGenerator(^seed, seed%5 == 0)
	p.Lies, p.Consumer = false, d.one("4.0", "4.3")+","+d.one(serverAssignors...)
	requests := strings.NewReplacer(" Join", " ConsumerHeartbeat", " Heartbeat", " ConsumerHeartbeat",
		" Leave", " ConsumerHeartbeat", " Sync", " ConsumerDescribe")
	for _, lines := range [][]string{p.Setup, p.Troubles} {
		for i, line := range lines {
			lines[i] = requests.Replace(line)
			if f := strings.Fields(line); f[0] == "member" {
				lines[i] = "member " + d.consumerSpec(f[1:], strings.HasSuffix(p.Consumer, "rotating")).String()
			}
		}
	}
	if !p.Strict && d.below(4) == 0 {
		p.Troubles = append(p.Troubles, d.lateHeartbeat()...)
	}
	return p
}

func (p *Plan) newWorld(faulty Faulty, verbose bool) *World {
	return NewWorld(Options{
		Seed: p.Seed, Jitter: 20 * time.Millisecond, Strict: p.Strict, Lies: p.Lies, Consumer: p.Consumer,
		Faulty: faulty, Verbose: verbose,
	})
}

// Run executes the plan. The returned world's Faults method lists any
// violations.
func (p *Plan) Run(faulty Faulty, verbose bool) *World {
	s := &Script{w: p.newWorld(faulty, verbose)}
	s.w.Run(0)
	for _, line := range slices.Concat(p.Setup, p.Troubles, []string{"heal", "settle"}) {
		f := strings.Fields(line)
		// Ignore errNoProcess, because shrinking a plan may have removed the
		// command that starts the process.
		if err := s.command(f); err != nil && !errors.Is(err, errNoProcess) {
			panic(fmt.Sprintf("histories: %q: %v", line, err))
		}
		if f[0] != "run" && f[0] != "settle" {
			s.w.Run(s.w.now)
		}
	}
	return s.w
}

// heal ends all ongoing faults. In half of the simulations it also stops the
// applications from processing and committing, so that new commits cannot hide
// a wrong stored offset.
func (w *World) heal() {
	w.Unblock()
	w.losing = nil
	w.killNext = false
	w.lying = false
	if w.opts.Jitter > 0 && w.opts.Seed%2 == 1 {
		w.opts.Idle = true
	}
}
