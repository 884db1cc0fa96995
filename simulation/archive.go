package simulation

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// An archive holds the members and assignments of a result's compact steps. A
// whole step takes hundreds of bytes for each member, and may take a hundred for
// each partition. Here a member takes four bytes unless it has changed, and a
// partition about two if its owner's list has. The moves follow from those.
type archive struct {
	steps    map[int]archivedStep // by step number
	entries  []entry
	profiles []*profile
	lists    listStore
}

// An archivedStep holds indexes into archive.entries.
type archivedStep struct {
	members []int32
	gone    []int32 // the members that left in the step
	// uptimes is by member, or nil if all are 0. In a trace, all change each time.
	uptimes []time.Duration
}

// An entry is the state of a member in one or more steps.
type entry struct {
	profile         int32
	age             int32 // the group's generation minus the member's
	owned, assigned listRef
}

// A profile holds the fields of a member that rarely change.
type profile struct {
	member strategy.Member
	slot   int // numbers the members of all steps
}

// has reports whether step i is compact. The archive may be nil.
func (a *archive) has(i int) bool {
	if a == nil {
		return false
	}
	_, ok := a.steps[i]
	return ok
}

// restore rebuilds step i in a copy of its compact form.
func (a *archive) restore(i int, step *Step, detail Detail, lists *listReader) {
	stored := a.steps[i]
	group := *step.Group
	group.Members = a.members(stored.members, group.Generation, detail, lists)
	for k, uptime := range stored.uptimes {
		group.Members[k].Uptime = uptime
	}
	step.Group = &group
	if detail < Owners {
		return
	}

	assigned := make(map[string][]strategy.TopicPartitions, len(stored.members))
	for k, index := range stored.members {
		if e := &a.entries[index]; e.assigned != noList {
			assigned[group.Members[k].ID] = lists.get(&a.lists, a.profiles[e.profile].slot, e.assigned)
		}
	}
	step.Assignment.Members = assigned
	if detail < Moves {
		return
	}

	table, err := strategy.Tabulate(&group)
	if err != nil {
		panic("simulation: a group that was valid in its run is invalid when rebuilt: " + err.Error())
	}
	step.Group = table.Group
	gone := a.members(stored.gone, group.Generation, detail, lists)
	step.Moved, _ = moves(table, gone, &step.Assignment, nil)
}

func (a *archive) members(indexes []int32, generation int32, detail Detail, lists *listReader) []strategy.Member {
	members := make([]strategy.Member, len(indexes))
	for k, index := range indexes {
		e, member := &a.entries[index], &members[k]
		*member = a.profiles[e.profile].member
		member.Generation = generation - e.age
		if detail >= Owners {
			member.Owned = lists.get(&a.lists, a.profiles[e.profile].slot, e.owned)
		}
	}
	return members
}

// An archiver fills an archive. It stores only what differs from a member's
// latest state.
type archiver struct {
	*archive

	latest map[string]*latestState // by member id
	topics map[string]int          // the index of each name in lists.topics
}

type latestState struct {
	slot  int
	entry int32 // -1 at first
	list  []strategy.TopicPartitions
	ref   listRef // of list
}

func newArchiver() *archiver {
	return &archiver{
		archive: &archive{steps: map[int]archivedStep{}},
		latest:  map[string]*latestState{},
		topics:  map[string]int{},
	}
}

// add stores step i. gone holds the members that left in it.
func (a *archiver) add(i int, step *Step, gone []strategy.Member) {
	members := step.Group.Members
	a.steps[i] = archivedStep{
		members: a.addMembers(members, step), gone: a.addMembers(gone, step), uptimes: uptimesOf(members),
	}

	// A list may keep the memory of its whole assignment alive.
	for k := range gone {
		a.latest[gone[k].ID].list = nil
	}
}

func (a *archiver) addMembers(members []strategy.Member, step *Step) []int32 {
	indexes := make([]int32, len(members))
	for k := range members {
		indexes[k] = a.addMember(&members[k], step)
	}
	return indexes
}

// addMember returns the index of a member's entry.
func (a *archiver) addMember(member *strategy.Member, step *Step) int32 {
	latest := a.latest[member.ID]
	if latest == nil {
		latest = &latestState{slot: len(a.latest), entry: -1}
		a.latest[member.ID] = latest
	}

	// What a member owns is usually its latest list, so that comes first.
	e := entry{age: step.Group.Generation - member.Generation, assigned: noList}
	e.profile = a.addProfile(member, latest)
	e.owned = a.addList(member.Owned, latest)
	if list, ok := step.Assignment.Members[member.ID]; ok {
		e.assigned = a.addList(list, latest)
	}

	if latest.entry < 0 || a.entries[latest.entry] != e {
		latest.entry = int32(len(a.entries))
		a.entries = append(a.entries, e)
	}
	return latest.entry
}

func (a *archiver) addProfile(member *strategy.Member, latest *latestState) int32 {
	if latest.entry >= 0 {
		if index := a.entries[latest.entry].profile; sameProfile(&a.profiles[index].member, member) {
			return index
		}
	}

	added := &profile{member: *member, slot: latest.slot}
	added.member.Owned = nil
	added.member.Uptime = 0
	a.profiles = append(a.profiles, added)
	return int32(len(a.profiles) - 1)
}

func (a *archiver) addList(list []strategy.TopicPartitions, latest *latestState) listRef {
	switch {
	case list == nil:
		return nilList
	case latest.list == nil || !aliases(list, latest.list) && !partitionlist.Equal(list, latest.list):
		latest.ref = a.lists.add(list, a.topics)
	}
	latest.list = list
	return latest.ref
}

func uptimesOf(members []strategy.Member) (uptimes []time.Duration) {
	for k := range members {
		if members[k].Uptime == 0 {
			continue
		}
		if uptimes == nil {
			uptimes = make([]time.Duration, len(members))
		}
		uptimes[k] = members[k].Uptime
	}
	return uptimes
}

// sameProfile compares two states of a member, except for what a profile lacks.
func sameProfile(a, b *strategy.Member) bool {
	return a.InstanceID == b.InstanceID && a.Rack == b.Rack && a.Capacity == b.Capacity && a.Draining == b.Draining &&
		(aliases(a.Topics, b.Topics) || slices.Equal(a.Topics, b.Topics)) &&
		partitionlist.Equal(a.Releasing, b.Releasing) && partitionlist.Equal(a.Expecting, b.Expecting) &&
		sameMap(a.Labels, b.Labels) && sameMap(a.Signals, b.Signals) &&
		bytes.Equal(a.UserData, b.UserData) && (a.UserData == nil) == (b.UserData == nil)
}

// sameMap spares most members the cost of an iterator, as steps share the maps
// that do not change.
func sameMap[V comparable](a, b map[string]V) bool {
	return len(a)+len(b) == 0 || reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer() ||
		maps.Equal(a, b)
}

// aliases reports whether two slices are the same memory.
func aliases[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }
