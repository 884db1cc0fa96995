package kafkacli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// finish builds the groups.
func (p *parser) finish() ([]Group, error) {
	// If the input names only one group, tables without a group name belong to
	// that group.
	if unnamed := p.groups[""]; unnamed != nil && len(p.order) == 2 {
		p.order = slices.DeleteFunc(p.order, func(name string) bool { return name == "" })
		h := p.groups[p.order[0]]
		h.sections = append(h.sections, unnamed.sections...)
		slices.SortStableFunc(h.sections, func(a, b *section) int { return a.line - b.line })
	}
	if len(p.order) == 0 && len(p.topics) > 0 {
		p.group("")
	}
	var groups []Group
	for _, name := range p.order {
		m := merger{parser: p,
			Name: name, Generation: strategy.NoGeneration, Notes: slices.Clone(p.notes)}
		if err := m.merge(p.groups[name]); err != nil {
			return nil, err
		}
		groups = append(groups, m.Group)
	}
	return groups, nil
}

// A merger builds one group from the rows that all tables have about that
// group.
type merger struct {
	*parser
	Group
	rows   [kinds][]row // the rows of the group's latest description
	layout layout       // what any table of that description has
	size   string       // the number of members, as a state table gives it
}

func (m *merger) note(format string, args ...any) {
	m.Notes = append(m.Notes, fmt.Sprintf(format, args...))
}

// merge fills in the group from the tables of its latest description.
func (m *merger) merge(parsed *history) error {
	m.own = parsed.own
	first := latest(parsed.sections)
	if first > 0 {
		m.note("the group is described more than once; only the last description, from line %d, is used",
			parsed.sections[first].line)
	}

	// Earlier descriptions can still supply the assignor's name. Epochs are
	// printed only for KIP-848 groups.
	for i, part := range parsed.sections {
		for _, r := range part.rows {
			m.Protocol = cmp.Or(r.cells[strategyField], m.Protocol)
			m.BrokerAssigned = m.BrokerAssigned || i >= first && r.epoch != strategy.NoGeneration
		}
		if i >= first {
			m.rows[part.kind] = append(m.rows[part.kind], part.rows...)
			m.layout = m.layout.union(part.layout)
		}
	}

	// The last state wins, and outdates any member count before it.
	for _, r := range m.rows[stateRows] {
		if state := r.cells[stateField]; state != "" {
			m.Rebalancing = rebalancing().MatchString(state)
			m.size = ""
		}
		m.size = cmp.Or(r.cells[sizeField], m.size)
	}

	// nameTopics changes the rows that members reads, so it comes first.
	if err := m.nameTopics(); err != nil {
		return err
	}
	m.members()
	m.idleMembers()
	m.inferInstances()
	m.omitsIdle = !m.showsIdle()
	if slices.ContainsFunc(m.rows[assignmentRows], reconciling) {
		m.note("members have not reached their target assignment; partitions in transit start without an owner")
	}

	// Without epochs, a KIP-848 group shows in its assignor or its member ids.
	m.BrokerAssigned = m.BrokerAssigned || m.Protocol == "uniform" ||
		len(m.Members) > 0 && !slices.ContainsFunc(m.Members, hasClassicID)

	if m.own != nil {
		m.Notes = append(m.Notes, m.own.unknownTopics()...)
	}
	err := m.countPartitions(parsed.sections[:first])
	m.unread = m.unreadTopics()
	return err
}

var rebalancing = lazy.Regexp(`(?i)rebalance|AwaitingSync|Assigning|Reconciling`)

// reconciling reports whether a member's target assignment differs from its
// current assignment.
func reconciling(r row) bool {
	slices.SortFunc(r.target, strategy.TopicPartition.Compare)
	owned := slices.SortedFunc(slices.Values(r.partitions), strategy.TopicPartition.Compare)
	return r.target != nil && !slices.Equal(r.target, owned)
}

// latest returns the index of the first table in the newest output about the
// group. The input may hold the output of several runs of a tool. latest scans
// backwards, and stops at a table that shares a partition or member with a
// later table of the same kind.
func latest(sections []*section) int {
	type key struct {
		kind kind
		strategy.TopicPartition
	}
	seen := map[key]int{}
	for i, s := range slices.Backward(sections) {
		for _, r := range s.rows {
			list := r.partitions
			if s.kind >= countRows {
				list = append(slices.Clip(list), strategy.TopicPartition{Topic: r.cells[memberField], Partition: -1})
			}
			for _, tp := range list {
				if seen[key{s.kind, tp}] > i {
					return i + 1
				}
				seen[key{s.kind, tp}] = i
			}
		}
	}
	return 0
}

// nameTopics handles tables of members that do not name the members' topics.
func (m *merger) nameTopics() error {
	var nameless []*strategy.TopicPartition
	zeros := 0 // each topic has one partition 0, so counting zeros counts the topics
	for _, r := range m.rows[assignmentRows] {
		for i, tp := range r.partitions {
			if tp.Topic == "" {
				nameless = append(nameless, &r.partitions[i])
				if tp.Partition == 0 {
					zeros++
				}
			}
		}
	}
	offsets := m.rows[ownerRows] != nil
	switch {
	case nameless == nil && m.rows[countRows] != nil && m.rows[assignmentRows] == nil && !offsets:
		return m.fail("shows members without their partitions; describe with --members --verbose, or without --members")
	case nameless == nil:
	case offsets:
		m.rows[countRows], m.rows[assignmentRows] = m.rows[assignmentRows], nil
	case zeros > 1:
		return m.fail("the assignments do not name their topics, as in Kafka 3.8; describe without --members")
	default:
		m.note("the assignments do not name their topic, so it is called unnamed")
		for _, tp := range nameless {
			tp.Topic = "unnamed"
		}
	}
	return nil
}

// members fills in the members from the most reliable kind of table in the
// input. Their partitions come from the most reliable table that lists
// partitions.
func (m *merger) members() {
	index := map[string]int{}
	var owned map[string][]strategy.TopicPartition
	var differ, noIDs bool
	for rowKind := assignmentRows; rowKind >= ownerRows; rowKind-- {
		// Once a table has listed members, less reliable ones only fill in
		// their missing fields.
		listed := len(index) > 0
		shown := map[string][]strategy.TopicPartition{}
		for _, line := range m.rows[rowKind] {
			id := line.cells[memberField]
			if _, ok := index[id]; !ok && id != "" && !listed {
				index[id] = len(m.Members)
				m.Members = append(m.Members, Member{ID: id, Generation: line.epoch})
				m.Generation = max(m.Generation, line.epoch)
				noIDs = noIDs || rowKind == clientRows || line.cells[ownerField] != ""
			}

			if i, ok := index[id]; ok {
				member := &m.Members[i]
				member.InstanceID = cmp.Or(member.InstanceID, line.cells[instanceField])
				member.Host = cmp.Or(member.Host, line.cells[hostField])
				member.ClientID = cmp.Or(member.ClientID, line.cells[clientField])
				shown[id] = append(shown[id], line.partitions...)
			} else if id != "" {
				differ = true
			}
		}
		if owned == nil && rowKind != countRows && m.rows[rowKind] != nil {
			owned = shown
		}
	}

	owners := map[strategy.TopicPartition]string{}
	var shared []strategy.TopicPartition
	for i := range m.Members {
		id := m.Members[i].ID
		m.Members[i].Owned = partitionlist.Union(nil, owned[id])
		for _, tp := range owned[id] {
			if cmp.Or(owners[tp], id) != id {
				shared = append(shared, tp)
			}
			owners[tp] = id
		}
	}

	// Tables can come from separate commands, with a rebalance in between, so
	// check them against each other.
	for _, r := range m.rows[ownerRows] {
		id := r.cells[memberField]
		differ = differ || id != "" && shared == nil && r.partitions != nil && owners[r.partitions[0]] != id
	}
	for _, r := range m.rows[countRows] {
		differ = differ || r.cells[countField] != strconv.Itoa(len(owned[r.cells[memberField]]))
	}

	if differ {
		m.note("the tables of members and of offsets disagree; the table of members is used where it can be")
	}
	if shared != nil {
		m.note("%s:%d has several owners; the rows may be from different times", shared[0].Topic, shared[0].Partition)
	}
	if noIDs {
		m.note("the text has no member ids and no idle members; members are told apart by client id and host")
	}

	m.MembersUnknown = owned == nil && m.size != "0"
}

// idleMembers adds placeholders for members that the group's member count
// includes, but that appear in no row because they own no partitions.
func (m *merger) idleMembers() {
	size, err := strconv.Atoi(m.size)
	idle := size - len(m.Members)
	switch {
	case err != nil || idle == 0 || m.MembersUnknown:
	case idle < 0 || idle > maxIdle || m.rows[assignmentRows] != nil || m.rows[countRows] != nil:
		m.note("the input reports %d members but lists %d; only the listed ones are used", size, len(m.Members))
	default:
		m.note("the group has %d members and %d own partitions; the others are added as idle-N", size, len(m.Members))
		for i := 1; len(m.Members) < size; i++ {
			id := "idle-" + strconv.Itoa(i)
			if !slices.ContainsFunc(m.Members[:size-idle], func(o Member) bool { return o.ID == id }) {
				m.Members = append(m.Members, Member{ID: id, Generation: strategy.NoGeneration})
			}
		}
	}
}

// showsIdle reports whether the input lists or counts the members without partitions.
func (m *merger) showsIdle() bool {
	if m.size != "" || m.own != nil || m.rows[countRows] != nil || m.rows[assignmentRows] != nil {
		return true
	}

	// Some old versions of the offsets table have a row for each idle member.
	return slices.ContainsFunc(m.Members, func(member Member) bool { return len(member.Owned) == 0 })
}

// countPartitions fills in the topics and their lags.
func (m *merger) countPartitions(earlier []*section) error {
	// A topic has at least as many partitions as its highest number implies.
	counts := map[string]int32{}
	shown := map[strategy.TopicPartition]bool{}
	for _, r := range slices.Concat(m.rows[lagRows], m.rows[ownerRows], m.rows[clientRows], m.rows[assignmentRows]) {
		for _, tp := range slices.Concat(r.partitions, r.target) {
			counts[tp.Topic] = max(counts[tp.Topic], tp.Partition+1)
			shown[tp] = true
		}
	}

	// A table from the middle of a rebalance may lack the highest partitions.
	for _, s := range earlier {
		for _, r := range s.rows {
			for _, tp := range r.partitions {
				if counts[tp.Topic] > 0 {
					counts[tp.Topic] = max(counts[tp.Topic], tp.Partition+1)
				}
			}
		}
	}

	// The output of kafka-topics can list topics that the group does not read.
	// If no row shows a partition, take them all, except for internal topics
	// that are listed among others.
	var unread []string
	for _, name := range slices.Sorted(maps.Keys(m.topics)) {
		if counts[name] > 0 || len(shown) == 0 && (len(m.topics) == 1 || !strings.HasPrefix(name, "__")) {
			counts[name] = max(counts[name], m.topics[name])
		} else {
			unread = append(unread, name)
		}
	}
	if unread != nil {
		m.note("left out topics that are internal or that the group does not read: %s",
			clip(strings.Join(unread, ", ")))
	}

	// The limit covers all groups, and is checked before lags are allocated.
	index := map[string]int{}
	before := m.total
	for i, name := range slices.Sorted(maps.Keys(counts)) {
		m.total += int(counts[name])
		if m.total > maxPartitions {
			return m.fail("more than %d partitions in all", maxPartitions)
		}
		index[name] = i
		m.Topics = append(m.Topics, Topic{Name: name, Partitions: counts[name]})
	}
	if missing := m.total - before - len(shown); missing > 0 && len(shown) > 0 && len(m.Members) > 0 {
		m.note("no row shows %d of the %d partitions; assuming that they have no owner", missing, m.total-before)
	}

	m.PastEnd = map[strategy.TopicPartition]int64{}
	for _, r := range slices.Concat(m.rows[lagRows], m.rows[ownerRows]) {
		if !m.layout.lags || r.partitions == nil {
			continue
		}
		topic := &m.Topics[index[r.partitions[0].Topic]]
		if topic.Lag == nil {
			topic.Lag = slices.Repeat([]int64{-1}, int(topic.Partitions))
		}
		if lag, err := strconv.ParseInt(r.cells[lagField], 10, 64); err == nil {
			topic.Lag[r.partitions[0].Partition] = max(0, lag)
			m.PastEnd[r.partitions[0]] = -lag
		}

		// Some tools print a negative lag as 0.
		commit, _ := strconv.ParseInt(r.cells[commitField], 10, 64)
		if end, err := strconv.ParseInt(r.cells[endField], 10, 64); err == nil && end >= 0 {
			m.PastEnd[r.partitions[0]] = commit - end
		}
	}
	return nil
}
