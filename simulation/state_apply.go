package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A change is one step of an event. Members leave, are replaced and join, in
// this order.
type change struct {
	text    string
	leave   []string          // member ids
	stop    []string          // those in leave that shut down in order, and so may drain
	restart []string          // ids of static members that restart in place
	replace []strategy.Member // new metadata for existing members; nil Topics means all topics
	join    []strategy.Member
	hosts   map[string]string    // of the members in join, by id
	topics  func(t *state) error // changes the topics
	quiet   bool                 // the change triggers no rebalance
	inPlace bool                 // those in join start only once those in leave have exited
}

// changes lists the steps of an event. Errors name the event by its number.
func (s *state) changes(number int, event Event) ([]change, error) {
	if event == nil {
		return nil, &EventError{Event: number, Text: "nil", Problem: "the event is nil"}
	}

	list, err := event.changes(s)
	if err != nil {
		return nil, inEvent(number, event.String(), err)
	}
	return list, nil
}

// apply applies a change and returns the members that left.
func (s *state) apply(number int, event Event, step *change) (gone []strategy.Member, err error) {
	gone, err = s.update(step)
	if err == nil {
		err = s.countStep()
	}
	if err != nil {
		return nil, inEvent(number, event.String(), err)
	}
	return gone, nil
}

// update changes the topics and members, and returns the members that left.
// Unlike apply, it does not count the step toward MaxSize.
func (s *state) update(step *change) (gone []strategy.Member, err error) {
	if err := s.spend(len(s.members) + len(step.join)); err != nil {
		return nil, err
	}

	if step.topics != nil {
		if err := step.topics(s); err != nil {
			return nil, err
		}
		s.resubscribe()
	}
	if len(step.leave)+len(step.replace)+len(step.join) == 0 {
		return nil, nil
	}

	members := s.ownMembers()
	for _, id := range step.leave {
		gone = append(gone, *s.find(id, s.known[id].instance))
	}
	slices.SortFunc(gone, compareMembers)
	members = without(members, gone)
	for _, id := range step.leave {
		delete(s.instances, s.known[id].instance)
		delete(s.known, id)
	}

	if err := s.replace(members, step.replace); err != nil {
		return nil, err
	}

	joined := make([]strategy.Member, len(step.join))
	for i := range step.join {
		joiner := s.place(step.join[i], step.hosts[step.join[i].ID])
		joined[i], err = s.admit(joiner)
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(joined, compareMembers)

	s.members = merged(members, joined)
	return gone, nil
}

func compareMembers(a, b strategy.Member) int { return a.Compare(&b) }

// without removes some of the members in place. Both lists are in canonical
// order.
func without(members, gone []strategy.Member) []strategy.Member {
	kept := 0 // the members before this index are in place
	next := 0 // those from this index on have not moved yet
	for i := range gone {
		stay, _ := slices.BinarySearchFunc(members[next:], gone[i], compareMembers)
		kept += copy(members[kept:], members[next:next+stay])
		next += stay + 1
	}
	return slices.Delete(members, kept, next)
}

// merged adds members in place. Both lists are in canonical order, and so is the
// result.
func merged(members, joined []strategy.Member) []strategy.Member {
	end := len(members) // the members before this index have not moved yet
	members = append(members, joined...)
	for i := range slices.Backward(joined) {
		at, _ := slices.BinarySearchFunc(members[:end], joined[i], compareMembers)
		copy(members[at+i+1:], members[at:end])
		members[at+i] = joined[i]
		end = at
	}
	return members
}

// replace overwrites each member with the update that has the same id, if there
// is one.
func (s *state) replace(members []strategy.Member, updates []strategy.Member) error {
	if len(updates) == 0 {
		return nil
	}

	byID := make(map[string]*strategy.Member, len(updates))
	for i := range updates {
		byID[updates[i].ID] = &updates[i]
	}

	for i := range members {
		update, ok := byID[members[i].ID]
		if !ok {
			continue
		}
		completed, err := s.complete(*update)
		if err != nil {
			return err
		}
		members[i] = completed
	}
	return nil
}

// admit checks a joining member and adds it to s.known.
func (s *state) admit(joiner strategy.Member) (strategy.Member, error) {
	if joiner.ID == "" {
		return joiner, fail("", "a member has no id")
	}
	if _, ok := s.known[joiner.ID]; ok {
		return joiner, fail(joiner.ID, "member %q is in the group already", joiner.ID)
	}
	if other, ok := s.instances[joiner.InstanceID]; ok && joiner.InstanceID != "" {
		return joiner, fail(joiner.ID, "member %q has the instance id %q of member %q",
			joiner.ID, joiner.InstanceID, other)
	}
	if len(s.known) >= MaxMembers {
		return joiner, fail(joiner.ID, "more than %d members", MaxMembers)
	}

	// Without owned partitions, a generation of 0 means that the field is
	// unset.
	if joiner.Generation == 0 && len(joiner.Owned) == 0 {
		joiner.Generation = strategy.NoGeneration
	}

	s.known[joiner.ID] = member{allTopics: joiner.Topics == nil, instance: joiner.InstanceID}
	if joiner.InstanceID != "" {
		s.instances[joiner.InstanceID] = joiner.ID
	}
	return s.complete(joiner)
}

// complete checks a member's metadata and sorts its subscription. It replaces a
// nil subscription with all topics.
func (s *state) complete(member strategy.Member) (strategy.Member, error) {
	if member.Capacity < 0 || member.Capacity > strategy.MaxCapacity {
		return member, fail(member.ID, "member %q: capacity %d is not within 0..%d",
			member.ID, member.Capacity, strategy.MaxCapacity)
	}
	if member.Uptime < 0 {
		return member, fail(member.ID, "member %q: uptime %v is negative", member.ID, member.Uptime)
	}
	for _, name := range slices.Sorted(maps.Keys(member.Signals)) {
		if !isSignal(member.Signals[name]) {
			return member, fail(member.ID, "member %q: signal %q is %v, which is not within ±%v",
				member.ID, name, member.Signals[name], strategy.MaxWeight)
		}
	}

	// Remember a nil subscription before replacing it, so that the member also
	// gets the topics that are created later.
	if known := s.known[member.ID]; known.allTopics != (member.Topics == nil) {
		known.allTopics = member.Topics == nil
		s.known[member.ID] = known
	}
	if member.Topics == nil {
		member.Topics = s.topicNames
		return member, nil
	}

	// The subscription may belong to the scenario, so sort a copy if it is out
	// of order or has duplicates.
	for i := 1; i < len(member.Topics); i++ {
		if member.Topics[i-1] >= member.Topics[i] {
			member.Topics = slices.Compact(slices.Sorted(slices.Values(member.Topics)))
			break
		}
	}
	return member, nil
}

// resubscribe updates subscriptions after the set of topics has changed. It
// affects only the members that subscribe to all topics.
func (s *state) resubscribe() {
	members := s.ownMembers()
	for i := range members {
		if s.known[members[i].ID].allTopics {
			members[i].Topics = s.topicNames
		}
	}
}

// editable returns a copy of m for use in a [change]. The copy's Topics is nil
// if the member subscribes to all topics, so that it goes on doing so.
func (s *state) editable(m *strategy.Member) strategy.Member {
	c := *m
	if s.known[m.ID].allTopics {
		c.Topics = nil
	}
	return c
}

// setTopics replaces the topics. It sorts the slice in place and keeps it.
func (s *state) setTopics(topics []strategy.Topic) error {
	slices.SortFunc(topics, func(a, b strategy.Topic) int { return cmp.Compare(a.Name, b.Name) })

	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}

	s.topics = topics
	s.topicNames = names
	s.partitions = int64(partitionlist.Total(topics))
	return nil
}

// create adds topics.
func (s *state) create(added []strategy.Topic) error {
	total := s.partitions
	seen := make(map[string]bool, len(added))
	for i := range added {
		topic := &added[i]
		if err := checkTopic(topic); err != nil {
			return err
		}

		if _, ok := slices.BinarySearch(s.topicNames, topic.Name); ok || seen[topic.Name] {
			return fail(topic.Name, "topic %q already exists", topic.Name)
		}
		seen[topic.Name] = true
		total += int64(topic.Partitions)
		if total > strategy.MaxPartitions {
			return fail(topic.Name, "topic %q: more than %d partitions in all", topic.Name, strategy.MaxPartitions)
		}
	}

	if err := s.spend(len(s.topics) + len(added)); err != nil {
		return err
	}
	return s.setTopics(slices.Concat(s.topics, added))
}

// remove deletes topics.
func (s *state) remove(names []string) error {
	if err := s.spend(len(s.topics)); err != nil {
		return err
	}

	deleted := make(map[string]bool, len(names))
	for _, name := range names {
		if _, err := s.topic(name); err != nil {
			return err
		}
		if deleted[name] {
			return fail(name, "topic %q is named twice", name)
		}
		deleted[name] = true
	}

	isDeleted := func(t strategy.Topic) bool { return deleted[t.Name] }
	return s.setTopics(slices.DeleteFunc(slices.Clone(s.topics), isDeleted))
}

// grow gives topics more partitions. counts holds their new partition counts.
func (s *state) grow(counts map[string]int32) error {
	if err := s.spend(len(s.topics)); err != nil {
		return err
	}

	topics := slices.Clone(s.topics)
	total := s.partitions
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		i, err := s.topic(name)
		if err != nil {
			return err
		}

		topic := &topics[i]
		count := counts[name]
		if count <= topic.Partitions {
			return fail(name, "topic %q has %d partitions; the new count must be larger, not %d", name,
				topic.Partitions, count)
		}
		total += int64(count - topic.Partitions)
		if count > strategy.MaxPartitions || total > strategy.MaxPartitions {
			return fail(name, "topic %q: more than %d partitions in all", name, strategy.MaxPartitions)
		}

		if err := s.spend(int(count) * listsOf(topic)); err != nil {
			return err
		}
		extend(topic, count)
	}

	return s.setTopics(topics)
}

// succeed adds the successor of a dynamic member to a change, on the same host.
func (s *state) succeed(step *change, old *strategy.Member, taken map[string]bool) {
	successor := s.replacement(old, taken)
	step.join = append(step.join, successor)

	host := s.hosts[old.ID]
	if host == "" {
		return
	}
	if step.hosts == nil {
		step.hosts = map[string]string{}
	}
	step.hosts[successor.ID] = host
}

// replacement returns a restarted dynamic member, which has a new id and no
// partitions. The new id is not yet in use, and is added to the taken set.
func (s *state) replacement(old *strategy.Member, taken map[string]bool) strategy.Member {
	base, number := incarnation(old.ID)
	for {
		number++
		id := fmt.Sprintf("%s~%d", base, number)
		if _, ok := s.known[id]; ok || taken[id] {
			continue
		}
		taken[id] = true

		restarted := s.editable(old)
		restarted.ID = id
		restarted.Owned = nil
		restarted.Generation = strategy.NoGeneration
		restarted.UserData = nil
		restarted.Uptime = 0
		return restarted
	}
}
