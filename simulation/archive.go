package simulation

import (
	"bytes"
	"encoding/binary"
	"iter"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A Detail says how much of a compact step to rebuild; see [Scenario.Compact].
// Each includes those before it, and takes longer.
type Detail uint8

const (
	// Figures rebuilds nothing.
	Figures Detail = iota
	// Members rebuilds Group.Members, except for their Owned lists.
	Members
	// Owners also rebuilds the Owned lists and Assignment.Members.
	Owners
	// Moves also rebuilds Moved, and so the whole step.
	Moves
)

// Step returns step i with at least the given detail. The caller must not
// modify it. Step is safe for concurrent use.
func (r *Result) Step(i int, detail Detail) *Step { return r.expand(i, detail, &listReader{}) }

// Expand iterates over the steps, each with at least the given detail. It is
// faster than a call of [Result.Step] for each.
func (r *Result) Expand(detail Detail) iter.Seq2[int, *Step] {
	return func(yield func(int, *Step) bool) {
		lists := &listReader{}
		for i := range r.Steps {
			if !yield(i, r.expand(i, detail, lists)) {
				return
			}
		}
	}
}

// Ever reports whether holds is true for the group of any step. The members may
// lack their Owned lists.
func (r *Result) Ever(holds func(*strategy.Group) bool) bool {
	for _, step := range r.Expand(Members) {
		if holds(step.Group) {
			return true
		}
	}
	return false
}

// Map returns a copy of r in which change has replaced the Group, the
// Assignment.Members or the Moved of each step. For a compact step, change runs
// whenever the step is rebuilt, and may then get only part of it.
func (r *Result) Map(change func(*Step)) *Result {
	mapped := *r
	mapped.changes = append(slices.Clip(r.changes), change)
	mapped.Steps = slices.Clone(r.Steps)
	for i := range mapped.Steps {
		if !r.archive.has(i) {
			change(&mapped.Steps[i])
		}
	}
	return &mapped
}

func (r *Result) expand(i int, detail Detail, lists *listReader) *Step {
	if detail == Figures || !r.archive.has(i) {
		return &r.Steps[i]
	}

	step := r.Steps[i]
	r.archive.restore(i, &step, detail, lists)
	for _, change := range r.changes {
		change(&step)
	}
	return &step
}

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
	case latest.list == nil || !partitionlist.Equal(list, latest.list):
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
		alias.Equal(a.Topics, b.Topics) &&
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

// A listRef is the position of a list in a listStore, or one of the constants.
// The position is the block times blockSize, plus the offset in that block.
type listRef int32

const (
	nilList listRef = -1
	noList  listRef = -2 // the assignment does not name the member
)

// blockSize is the size beyond which no list begins in a block. One buffer for
// all lists would be copied each time it grew.
const blockSize = 64 << 10

// A listStore holds lists of partitions as varints: the numbers of topics and of
// partitions, and then each topic's index, count and partitions. Indexes and
// partitions are differences from the one before. A count of 1, which is usual
// in a large group, is left out; the lowest bit of the index says so.
type listStore struct {
	topics []string
	blocks [][]byte
}

// add stores a list. topics holds the indexes of s.topics, and add extends both.
func (s *listStore) add(list []strategy.TopicPartitions, topics map[string]int) listRef {
	if n := len(s.blocks); n == 0 || len(s.blocks[n-1]) >= blockSize {
		s.blocks = append(s.blocks, nil)
	}
	last := len(s.blocks) - 1
	block := s.blocks[last]
	ref := listRef(last*blockSize + len(block))

	block = binary.AppendVarint(block, int64(len(list)))
	block = binary.AppendVarint(block, int64(strategy.Count(list)))
	previousTopic := 0
	for _, tp := range list {
		topic, known := topics[tp.Topic]
		if !known {
			topic = len(s.topics)
			topics[tp.Topic] = topic
			s.topics = append(s.topics, tp.Topic)
		}
		head := int64(topic-previousTopic) << 1
		previousTopic = topic
		if len(tp.Partitions) == 1 {
			block = binary.AppendVarint(block, head|1)
		} else {
			block = binary.AppendVarint(block, head)
			block = binary.AppendVarint(block, int64(len(tp.Partitions)))
		}

		previous := int32(0)
		for _, partition := range tp.Partitions {
			block = binary.AppendVarint(block, int64(partition-previous))
			previous = partition
		}
	}

	s.blocks[last] = block
	return ref
}

func (s *listStore) get(ref listRef) []strategy.TopicPartitions {
	data := s.blocks[ref/blockSize][ref%blockSize:]
	next := func() int {
		value, size := binary.Varint(data)
		data = data[size:]
		return int(value)
	}

	list := make([]strategy.TopicPartitions, next())
	numbers := make([]int32, next())
	topic := 0
	for i := range list {
		head := next()
		topic += head >> 1
		count := 1
		if head&1 == 0 {
			count = next()
		}
		list[i] = strategy.TopicPartitions{Topic: s.topics[topic], Partitions: numbers[:count:count]}

		partition := int32(0)
		for k := range count {
			partition += int32(next())
			numbers[k] = partition
		}
		numbers = numbers[count:]
	}
	return list
}

// A listReader decodes lists. It remembers the latest one of each member, so
// that consecutive steps share the lists that have not changed.
type listReader struct {
	latest []decodedList // by the member's slot; see [profile]
}

type decodedList struct {
	ref  listRef
	list []strategy.TopicPartitions // nil if nothing has been decoded
}

func (r *listReader) get(store *listStore, slot int, ref listRef) []strategy.TopicPartitions {
	if ref == nilList {
		return nil
	}
	for len(r.latest) <= slot {
		r.latest = append(r.latest, decodedList{})
	}

	latest := &r.latest[slot]
	if latest.list == nil || latest.ref != ref {
		*latest = decodedList{ref, store.get(ref)}
	}
	return latest.list
}
