package bench

import (
	"fmt"
	"math/rand/v2"
)

// A roster fills the slots of a user's group during one sequence.
type roster struct {
	slots  []slot
	random *rand.Rand
	last   []pod             // each slot's latest pod, or nil
	pods   map[string]string // see [Sequence]; it has every id that is taken
}

// newRosterPods creates the pods of the first n slots.
func newRosterPods(seed, stream uint64, slots []slot, n int) *pods {
	p := newPods(seed, stream, 0)
	p.roster = &roster{slots: slots, random: p.random, last: make([]pod, len(slots)), pods: map[string]string{}}

	// Reserve the given names, since a~2 may be another member than a.
	for _, s := range slots {
		for _, given := range s.templates {
			if !given.addsUUID {
				p.roster.pods[given.member.ID] = given.member.ID
			}
		}
	}

	for i := range n {
		// Only a slot's first members keep the given uptimes.
		first := p.add()
		for k := range first {
			first[k].Uptime = slots[i].templates[k].member.Uptime
		}
	}
	return p
}

// start returns the next pod of slot i.
func (r *roster) start(i int) pod {
	started := make(pod, len(r.slots[i].templates))
	for k := range started {
		started[k] = r.slots[i].templates[k].member
		started[k].ID = r.nextID(i, k)
		started[k].Uptime = 0
		r.pods[started[k].ID] = fmt.Sprint("slot ", i)
	}

	r.last[i] = started
	return started
}

// nextID returns the id of member k in the next pod of slot i. A static member
// keeps its id when it restarts.
func (r *roster) nextID(i, k int) string {
	current := &r.slots[i].templates[k]
	restarts := r.last[i] != nil
	switch {
	case restarts && !isDynamic(current.member):
		return r.last[i][k].ID
	case current.addsUUID:
		return current.member.ID + r.uuid()
	case !restarts:
		return current.member.ID
	}

	// A dynamic member needs an id that no member has had.
	for suffix := 2; ; suffix++ {
		if id := fmt.Sprintf("%s~%d", current.member.ID, suffix); r.pods[id] == "" {
			return id
		}
	}
}

// uuid returns random digits in the form of a UUID, drawn from the seed.
func (r *roster) uuid() string {
	digits := fmt.Sprintf("%016x%016x", r.random.Uint64(), r.random.Uint64())
	return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
}
