package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

func (e Join) changes(current *state) ([]change, error) {
	members := e.Members
	if len(members) == 0 {
		if e.Count < 0 || e.Count > MaxMembers {
			return nil, fail("", "cannot join %d members; the valid range is 0 to %d", e.Count, MaxMembers)
		}
		if err := current.spend(len(current.members) + e.Count); err != nil {
			return nil, err
		}
		members = e.generate(current.members)
	}

	if len(members) == 0 {
		return []change{{text: "join nobody", quiet: true}}, nil
	}

	step := change{text: "join " + enumerate(ids(members)), join: members}
	if len(e.Hosts) == 1 && e.Hosts[0] != "" && len(members) > 1 {
		step.text = fmt.Sprintf("join %d on %s", len(members), e.Hosts[0])
	}
	if len(e.Hosts) > 0 {
		step.hosts = make(map[string]string, len(members))
		for i := range members {
			step.hosts[members[i].ID] = e.Hosts[i%len(e.Hosts)]
		}
	}
	return []change{step}, nil
}

// generate returns the members that Count adds to the existing ones.
func (e Join) generate(existing []strategy.Member) []strategy.Member {
	members := NewMembers(existing, e.Count)
	if e.Like == nil {
		return members
	}

	for i := range members {
		member := &members[i]
		member.Rack = e.Like.Rack
		member.Topics = e.Like.Topics
		member.Labels = e.Like.Labels
		member.Capacity = e.Like.Capacity
		member.Draining = e.Like.Draining
		member.Uptime = e.Like.Uptime
		member.Signals = e.Like.Signals
	}
	return members
}

func (e Leave) changes(current *state) ([]change, error) {
	found, err := current.match(e.Members)
	if err != nil {
		return nil, err
	}

	leaving := make([]string, len(found))
	for i, m := range found {
		leaving[i] = m.ID
	}
	return []change{{text: "leave " + enumerate(leaving), leave: leaving, stop: leaving}}, nil
}

func (e Deploy) changes(current *state) ([]change, error) {
	found, err := current.match(e.Members)
	if err != nil {
		return nil, err
	}

	surge := e.Surge
	unavailable := e.MaxUnavailable
	if surge < 0 || unavailable < 0 {
		return nil, fail("", "surge %d and max_unavailable %d: neither can be negative", surge, unavailable)
	}
	if surge == 0 && unavailable == 0 {
		unavailable = 1
	}
	pods := current.pods(found)
	surge = min(surge, len(pods))
	unavailable = min(unavailable, len(pods))

	// Check the work limit before building the steps. Each replaced pod takes
	// two steps, and each step goes through the whole group.
	if err := current.afford(2 * int64(len(pods)) * int64(len(current.members))); err != nil {
		return nil, err
	}

	deploy := deployment{state: current, taken: map[string]bool{}, steps: make([]change, 0, 2*len(pods))}
	for batch := range slices.Chunk(pods, surge+unavailable) {
		deploy.batch(batch, surge)
	}
	numberSteps(deploy.steps)
	return deploy.steps, nil
}

// A deployment collects the steps of a deploy.
type deployment struct {
	state *state
	taken map[string]bool // the ids already given to replacement members
	steps []change
}

// batch adds the steps that replace one batch of pods.
func (d *deployment) batch(pods []pod, surge int) {
	// Up to surge replacements join before anybody leaves. That of a static
	// member cannot, because two members cannot share an instance id.
	var later []pod // pods whose replacements join last
	for i, old := range pods {
		if i < surge && !old.hasStatic() {
			d.join(old)
		} else {
			later = append(later, old)
		}
	}

	for _, old := range pods {
		d.leave(old)
	}
	for _, old := range later {
		d.join(old)
	}
}

// leave adds the step in which a pod stops. A static member stays in the group
// while it restarts, so the broker does not rebalance for it.
func (d *deployment) leave(old pod) {
	step := change{text: "leave " + old.name(old.members[0].ID)}
	for _, member := range old.members {
		if member.InstanceID == "" {
			step.leave = append(step.leave, member.ID)
		} else {
			step.restart = append(step.restart, member.ID)
		}
	}

	step.stop = step.leave
	step.quiet = len(step.leave) == 0
	d.steps = append(d.steps, step)
}

// join adds the step in which a pod's replacement joins. Static members have
// never left the group, so they change nothing.
func (d *deployment) join(old pod) {
	var step change
	for _, member := range old.members {
		if member.InstanceID == "" {
			d.state.succeed(&step, member, d.taken)
		}
	}

	first := old.members[0].ID
	if len(step.join) > 0 {
		first = step.join[0].ID
	}
	step.text = "join " + old.name(first)
	step.quiet = len(step.join) == 0
	d.steps = append(d.steps, step)
}

// numberSteps prefixes each step's description with its position, such as
// "deploy 3/12: ".
func numberSteps(steps []change) {
	for i := range steps {
		steps[i].text = fmt.Sprintf("deploy %d/%d: %s", i+1, len(steps), steps[i].text)
	}
}

func (e Restart) changes(current *state) ([]change, error) {
	found, err := current.match(e.Members)
	if err != nil {
		return nil, err
	}

	// Static members restart in place. The step causes a rebalance only if it
	// replaces a dynamic member.
	step := change{quiet: true, inPlace: true}
	taken := map[string]bool{}
	names := make([]string, len(found))
	for i, member := range found {
		names[i] = member.ID
		if member.InstanceID == "" {
			step.quiet = false
			step.leave = append(step.leave, member.ID)
			current.succeed(&step, member, taken)
		} else {
			step.restart = append(step.restart, member.ID)
		}
	}

	step.stop = step.leave
	step.text = "restart " + enumerate(names)
	return []change{step}, nil
}

func (e Grow) changes(current *state) ([]change, error) {
	if len(e.Topics)+len(e.By) == 0 {
		return nil, fail("", "names no topics")
	}

	// Convert the increases in By to partition counts.
	counts := maps.Collect(maps.All(e.Topics))
	for _, name := range slices.Sorted(maps.Keys(e.By)) {
		if _, twice := counts[name]; twice {
			return nil, fail(name, "topic %q is named twice", name)
		}
		i, err := current.topic(name)
		if err != nil {
			return nil, err
		}

		// The cap prevents an overflow, and leaves a count that grow rejects.
		counts[name] = current.topics[i].Partitions + min(e.By[name], strategy.MaxPartitions+1)
	}

	grow := func(t *state) error { return t.grow(counts) }
	return []change{{text: Grow{Topics: counts}.String(), topics: grow}}, nil
}

func (e Create) changes(s *state) ([]change, error) {
	if len(e.Topics) == 0 {
		return nil, fail("", "names no topics")
	}
	return []change{{text: e.String(), topics: func(t *state) error { return t.create(e.Topics) }}}, nil
}

func (e Delete) changes(s *state) ([]change, error) {
	if len(e.Topics) == 0 {
		return nil, fail("", "names no topics")
	}
	return []change{{text: e.String(), topics: func(t *state) error { return t.remove(e.Topics) }}}, nil
}

func (e Set) changes(current *state) ([]change, error) {
	if e.Capacity == nil && e.Rack == nil && e.Topics == nil &&
		len(e.Labels) == 0 && e.Uptime == nil && len(e.Signals) == 0 {
		return nil, fail("", "sets nothing; choose from capacity, labels, rack, signals, topics, uptime")
	}

	found, err := current.match(e.Members)
	if err != nil {
		return nil, err
	}

	step := change{replace: make([]strategy.Member, len(found))}
	names := make([]string, len(found))
	for i, old := range found {
		member := current.editable(old)
		names[i] = member.ID
		if e.Capacity != nil {
			member.Capacity = *e.Capacity
			member.Draining = *e.Capacity == 0
		}
		if e.Rack != nil {
			member.Rack = *e.Rack
		}
		if e.Topics != nil {
			member.Topics = e.Topics
		}
		if e.Uptime != nil {
			member.Uptime = *e.Uptime
		}
		member.Labels = overlaid(member.Labels, e.Labels)
		member.Signals = overlaid(member.Signals, e.Signals)
		step.replace[i] = member
	}

	// Describe the step like the event, but with ids in place of the patterns.
	_, settings, _ := strings.Cut(e.String(), ": ")
	step.text = "set " + enumerate(names) + ": " + settings
	return []change{step}, nil
}

// overlaid merges two maps without modifying them. If both have a key, the
// second map wins.
func overlaid[T any](before, others map[string]T) map[string]T {
	if len(others) == 0 {
		return before
	}
	after := make(map[string]T, len(before)+len(others))
	maps.Copy(after, before)
	maps.Copy(after, others)
	return after
}
