package bench

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/memberid"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A slot is a place in a user's group, which one pod after another fills.
type slot struct {
	host      string // "" for a single member without one
	templates []template
}

// A template describes one member of a slot's pods.
type template struct {
	member strategy.Member
	// addsUUID says that a broker makes up the id. member.ID is then only the
	// part before the UUID.
	addsUUID bool
}

var (
	endsInUUID = regexp.MustCompile(`^(|.*-)(?i:` + memberid.UUID + `)$`)
	generated  = regexp.MustCompile(`^(member-)\d+$`) // by [simulation.NewMembers]
)

// slotsOf returns a slot for each pod, followed by a copy of each. A group that
// scales fills the first slots.
func slotsOf(start *simulation.Scenario) []slot {
	slots := byHost(start.Group.Members, start.Hosts)

	// The order must not depend on the input's order or on its UUIDs.
	for _, s := range slots {
		slices.SortFunc(s.templates, compareTemplates)
	}
	slices.SortFunc(slots, func(a, b slot) int {
		return cmp.Or(slices.CompareFunc(a.templates, b.templates, compareTemplates), cmp.Compare(a.host, b.host))
	})

	// Interleave by subscription last, so that it takes precedence: a group
	// that shrinks must keep a member of each subscription.
	slots = interleave(slots, kindOf)
	slots = interleave(slots, subscriptionOf)

	slots = slices.Concat(slots, copySlots(slots))
	for _, s := range slots {
		s.labelHost(start.HostLabel)
	}
	return slots
}

// byHost puts the members on each host into one slot. A host with both static
// and dynamic members gets a slot for each kind, as they restart differently.
func byHost(members []strategy.Member, hosts map[string]string) (slots []slot) {
	type key struct {
		host    string
		dynamic bool
	}

	indexOf := map[key]int{}
	for _, member := range members {
		place := key{hosts[member.ID], isDynamic(member)}
		index, seen := indexOf[place]
		if !seen || place.host == "" {
			index = len(slots)
			indexOf[place] = index
			slots = append(slots, slot{host: place.host})
		}
		slots[index].templates = append(slots[index].templates, newTemplate(member))
	}
	return slots
}

// labelHost makes the slot's members send their host in a label, unless the
// label or the host is "".
func (s slot) labelHost(label string) {
	if label == "" || s.host == "" {
		return
	}

	for i := range s.templates {
		member := &s.templates[i].member
		labels := maps.Collect(maps.All(member.Labels))
		labels[label] = s.host
		member.Labels = labels
	}
}

// key returns equal text for slots whose members have equal keys.
func (s slot) key(keyOf func(strategy.Member) string) string {
	keys := make([]string, len(s.templates))
	for i := range s.templates {
		keys[i] = keyOf(s.templates[i].member)
	}

	slices.Sort(keys)
	return strings.Join(slices.Compact(keys), "\n")
}

// newTemplate returns a member without the state of earlier rebalances.
func newTemplate(member strategy.Member) template {
	member.Generation = strategy.NoGeneration
	member.UserData = nil
	member.Owned = nil
	member.Releasing, member.Expecting = nil, nil

	// Keep only the prefix of an id that a broker would make up.
	match := endsInUUID.FindStringSubmatch(member.ID)
	if match == nil && isDynamic(member) {
		match = generated.FindStringSubmatch(member.ID)
	}
	if match != nil {
		member.ID = match[1]
	}
	return template{member: member, addsUUID: match != nil}
}

// compareTemplates puts shorter names first, so that pod-10 stops before pod-9
// when the group shrinks.
func compareTemplates(a, b template) int {
	nameA, nameB := cmp.Or(a.member.InstanceID, a.member.ID), cmp.Or(b.member.InstanceID, b.member.ID)
	if order := cmp.Or(cmp.Compare(len(nameA), len(nameB)), cmp.Compare(nameA, nameB)); order != 0 {
		return order
	}

	// Names can be equal once their UUIDs are removed.
	return cmp.Or(
		cmp.Compare(subscriptionOf(a.member), subscriptionOf(b.member)),
		cmp.Compare(kindOf(a.member), kindOf(b.member)),
		cmp.Compare(a.member.Uptime, b.member.Uptime),
		cmp.Compare(fmt.Sprint(a.member.Signals), fmt.Sprint(b.member.Signals)),
	)
}

// kindOf returns equal text for members with equal properties.
func kindOf(m strategy.Member) string {
	return fmt.Sprintf("%q %q %d %t %t", m.Rack, m.Labels, m.Capacity, m.Draining, isDynamic(m))
}

// subscriptionOf returns equal text for members with equal subscriptions.
func subscriptionOf(m strategy.Member) string {
	if m.Topics == nil {
		return "all"
	}
	return fmt.Sprintf("%q", slices.Sorted(slices.Values(m.Topics)))
}

// countSubscriptions counts the slots that differ in what their members read.
func countSubscriptions(slots []slot) int {
	seen := map[string]bool{}
	for _, s := range slots {
		seen[s.key(subscriptionOf)] = true
	}
	return len(seen)
}

// interleave orders slots so that any first part has about the same mix of keys
// as the whole. One slot of each key comes before the second of any.
func interleave(slots []slot, keyOf func(strategy.Member) string) []slot {
	type ranked struct {
		slot
		key  string
		rank int // among the slots with this key
	}
	list := make([]ranked, len(slots))
	sizes := map[string]int{}
	for i, s := range slots {
		key := s.key(keyOf)
		list[i] = ranked{s, key, sizes[key]}
		sizes[key]++
	}

	// Compare the fractions rank/size without dividing.
	slices.SortStableFunc(list, func(a, b ranked) int { return cmp.Compare(a.rank*sizes[b.key], b.rank*sizes[a.key]) })

	ordered := make([]slot, len(list))
	for i := range list {
		ordered[i] = list[i].slot
	}
	return ordered
}

// copySlots returns the slots for a group of twice the size. New names continue
// the numbering of the present ones.
func copySlots(slots []slot) []slot {
	// A new name may serve as both id and instance id, so it must avoid both.
	var taken []strategy.Member
	for _, s := range slots {
		for _, t := range s.templates {
			taken = append(taken, strategy.Member{ID: t.member.ID}, strategy.Member{ID: t.member.InstanceID})
		}
	}
	names := simulation.NewMembers(taken, len(taken)/2)

	copies := make([]slot, len(slots))
	for i, s := range slots {
		copies[i].templates = slices.Clone(s.templates)
		if s.host != "" {
			copies[i].host = "copy of " + s.host
		}

		for k := range copies[i].templates {
			copied := &copies[i].templates[k]
			if copied.addsUUID && isDynamic(copied.member) {
				continue // the UUID tells the copy apart
			}
			copied.rename(names[0].ID)
			names = names[1:]
		}
	}
	return copies
}

// rename gives the member a fixed id, which a static member also takes for its
// instance id.
func (t *template) rename(id string) {
	t.member.ID = id
	t.addsUUID = false
	if !isDynamic(t.member) {
		t.member.InstanceID = id
	}
}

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
