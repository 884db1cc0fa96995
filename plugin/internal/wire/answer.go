package wire

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// reasons maps each reason for leaving a partition unassigned to its protobuf
// value.
var reasons = map[strategy.Reason]pluginproto.Reason{
	strategy.ReasonWithheld:   pluginproto.Reason_REASON_WITHHELD,
	strategy.ReasonIneligible: pluginproto.Reason_REASON_INELIGIBLE,
	strategy.ReasonLimit:      pluginproto.Reason_REASON_LIMIT,
	strategy.ReasonDraining:   pluginproto.Reason_REASON_DRAINING,
}

// decodedReasons maps each protobuf value back to its [strategy.Reason].
var decodedReasons = func() map[pluginproto.Reason]strategy.Reason {
	decoded := make(map[pluginproto.Reason]strategy.Reason, len(reasons))
	for meaning, encoded := range reasons {
		decoded[encoded] = meaning
	}
	return decoded
}()

// AssignResponse encodes an assignment as parallel arrays, called columns. It
// fails if a partition has two owners, or if a member, topic or partition is
// not in the group. Other checks are left to [strategy.Validate].
func AssignResponse(group *strategy.Group, assignment *strategy.Assignment) (*pluginproto.AssignResponse, error) {
	base, err := bases(group)
	if err != nil {
		return nil, err
	}

	encoder := &responseEncoder{
		group:   group,
		base:    base,
		topics:  newNames(len(group.Topics)),
		members: make(map[string]int32, len(group.Members)),
	}
	for i := range group.Topics {
		encoder.topics.number(group.Topics[i].Name)
	}
	if len(encoder.topics.list) < len(group.Topics) {
		return nil, errors.New("the group has a topic twice")
	}
	for i := range group.Members {
		encoder.members[group.Members[i].ID] = int32(i)
	}

	response := &pluginproto.AssignResponse{Stopped: shortened(assignment.Stopped)}
	response.Owners, err = encoder.owners(assignment)
	if err != nil {
		return nil, err
	}
	response.Unassigned, err = encoder.unassigned(assignment.Unassigned)
	if err != nil {
		return nil, err
	}

	for i := range group.Members {
		if data, ok := assignment.UserData[group.Members[i].ID]; ok {
			if response.UserData == nil {
				response.UserData = make(map[int32][]byte, len(assignment.UserData))
			}
			response.UserData[int32(i)] = data
		}
	}

	// Sorting makes the error name the same member every time.
	for _, id := range slices.Sorted(maps.Keys(assignment.UserData)) {
		if _, ok := encoder.members[id]; !ok {
			return nil, violation(strategy.RuleMember,
				"user data for member %q, which is not in the group", id)
		}
	}
	return response, nil
}

// violation returns an error that begins with the broken rule, from which
// strategytest chooses its advice.
func violation(rule strategy.Rule, format string, args ...any) error {
	return fmt.Errorf("%s: %s", rule, fmt.Sprintf(format, args...))
}

// A responseEncoder converts the names in an assignment to a group's indexes.
type responseEncoder struct {
	group   *strategy.Group
	base    []int32 // the index of each topic's first partition; see bases
	topics  *names
	members map[string]int32
}

// owners returns each partition's owner as a member index plus 1, or 0 for
// none.
func (e *responseEncoder) owners(assignment *strategy.Assignment) ([]int32, error) {
	owners := make([]int32, e.base[len(e.base)-1])
	seen := 0
	for member := range e.group.Members {
		id := e.group.Members[member].ID
		list, ok := assignment.Members[id]
		if ok {
			seen++
		}

		for i := range list {
			topic := e.topics.find(list[i].Topic)
			if topic < 0 {
				return nil, violation(strategy.RuleTopic,
					"member %q is given partitions of topic %q, which is not in the group", id, list[i].Topic)
			}

			topicOwners := owners[e.base[topic]:e.base[topic+1]]
			for _, partition := range list[i].Partitions {
				switch {
				case partition < 0 || int(partition) >= len(topicOwners):
					return nil, violation(strategy.RulePartition,
						"member %q is given partition %d of topic %q, which has %d",
						id, partition, list[i].Topic, len(topicOwners))
				case topicOwners[partition] != 0:
					return nil, violation(strategy.RuleOnce,
						"partition %d of topic %q is given to member %q and to member %q",
						partition, list[i].Topic, e.group.Members[topicOwners[partition]-1].ID, id)
				}
				topicOwners[partition] = int32(member) + 1
			}
		}
	}

	// Any entry that the loop did not see belongs to an unknown member.
	if seen < len(assignment.Members) {
		for _, id := range slices.Sorted(maps.Keys(assignment.Members)) {
			if _, ok := e.members[id]; !ok {
				return nil, violation(strategy.RuleMember,
					"member %q has an assignment, but is not in the group", id)
			}
		}
	}
	return owners, nil
}

// unassigned encodes the unassigned partitions. It returns nil if there are
// none.
func (e *responseEncoder) unassigned(list []strategy.Unassigned) (*pluginproto.Unassigned, error) {
	if len(list) == 0 {
		return nil, nil
	}

	columns := &pluginproto.Unassigned{
		Partitions: make([]int32, len(list)),
		Reasons:    make([]pluginproto.Reason, len(list)),
	}
	for i := range list {
		entry := &list[i]
		var err error
		columns.Partitions[i], err = e.number(entry.Topic, entry.Partition)
		if err != nil {
			return nil, err
		}

		var known bool
		columns.Reasons[i], known = reasons[entry.Reason]
		if !known {
			return nil, violation(strategy.RuleReason,
				"partition %d of topic %q has the unknown reason %q",
				entry.Partition, entry.Topic, entry.Reason)
		}

		// These two columns hold an index plus 1, so that 0 means none.
		if entry.For != "" {
			member, ok := e.members[entry.For]
			if !ok {
				return nil, violation(strategy.RuleReason,
					"partition %d of topic %q waits for member %q, which is not in the group",
					entry.Partition, entry.Topic, entry.For)
			}
			columns.ForMembers = set(columns.ForMembers, len(list), i, member+1)
		}
		if entry.With != nil {
			other, err := e.number(entry.With.Topic, entry.With.Partition)
			if err != nil {
				return nil, err
			}
			columns.WithPartitions = set(columns.WithPartitions, len(list), i, other+1)
		}
		if entry.Intended {
			columns.Intended = set(columns.Intended, len(list), i, true)
		}
	}
	return columns, nil
}

// set sets an entry of a column, and allocates the column on first use.
func set[T any](column []T, length, i int, value T) []T {
	if column == nil {
		column = make([]T, length)
	}
	column[i] = value
	return column
}

// number returns the group-wide index of an unassigned partition.
func (e *responseEncoder) number(topic string, partition int32) (int32, error) {
	index := e.topics.find(topic)
	if index < 0 {
		return 0, violation(strategy.RuleTopic,
			"topic %q is listed as unassigned, but is not in the group", topic)
	}
	if count := e.base[index+1] - e.base[index]; partition < 0 || partition >= count {
		return 0, violation(strategy.RulePartition,
			"partition %d of topic %q is listed as unassigned, but the topic has %d",
			partition, topic, count)
	}
	return e.base[index] + partition, nil
}

// Assignment decodes a response for the table's group, and overwrites the
// response's owners. The result has every member, sorted lists and no duplicate
// partitions. Other checks are left to [strategy.Validate].
func Assignment(table *strategy.Table, response *pluginproto.AssignResponse) (strategy.Assignment, error) {
	members := table.Group.Members
	if len(response.Owners) != table.Len() {
		return strategy.Assignment{}, fmt.Errorf("the owner list has %d partitions, but the group has %d",
			len(response.Owners), table.Len())
	}

	// The response counts members from 1, with 0 for none. The table counts
	// them from 0, with -1 for none.
	for i, owner := range response.Owners {
		if owner < 0 || int(owner) > len(members) {
			p := table.Name(i)
			return strategy.Assignment{}, fmt.Errorf("partition %d of topic %q is given to invalid member index "+
				"%d (count %d)", p.Partition, p.Topic, int64(owner)-1, len(members))
		}
		response.Owners[i] = owner - 1
	}

	assignment := table.Assignment(response.Owners)
	assignment.Stopped = shortened(response.Stopped)
	var err error
	assignment.Unassigned, err = decodeUnassigned(table, response.Unassigned)
	if err != nil {
		return strategy.Assignment{}, err
	}

	if len(response.UserData) > 0 {
		assignment.UserData = make(map[string][]byte, len(response.UserData))
	}
	for _, member := range slices.Sorted(maps.Keys(response.UserData)) {
		if member < 0 || int(member) >= len(members) {
			return strategy.Assignment{}, fmt.Errorf("user data for invalid member index %d (count %d)", member,
				len(members))
		}
		assignment.UserData[members[member].ID] = response.UserData[member]
	}
	return assignment, nil
}

// shortened truncates a string for display.
func shortened(text string) string {
	const maxBytes = 200
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
}

// decodeUnassigned returns the unassigned partitions, sorted.
func decodeUnassigned(table *strategy.Table, columns *pluginproto.Unassigned) ([]strategy.Unassigned, error) {
	count := len(columns.GetPartitions())
	if count > table.Len() {
		return nil, fmt.Errorf("the response lists %d unassigned partitions, but the group has only %d",
			count, table.Len())
	}

	// Check the lengths first, because decodeUnassignedAt relies on them.
	for _, column := range []struct {
		name     string
		length   int
		optional bool
	}{
		{"reasons", len(columns.GetReasons()), count == 0},
		{"members", len(columns.GetForMembers()), true},
		{"other partitions", len(columns.GetWithPartitions()), true},
		{"entries of intended", len(columns.GetIntended()), true},
	} {
		omitted := column.optional && column.length == 0
		if column.length != count && !omitted {
			return nil, fmt.Errorf("the response lists %d unassigned partitions, but has %d %s for them",
				count, column.length, column.name)
		}
	}
	if count == 0 {
		return nil, nil
	}

	out := make([]strategy.Unassigned, count)
	for i := range out {
		var err error
		out[i], err = decodeUnassignedAt(table, columns, i)
		if err != nil {
			return nil, err
		}
	}

	slices.SortStableFunc(out, func(a, b strategy.Unassigned) int {
		return cmp.Or(
			cmp.Compare(a.Topic, b.Topic),
			cmp.Compare(a.Partition, b.Partition),
			cmp.Compare(a.Reason, b.Reason),
		)
	})
	return out, nil
}

// decodeUnassignedAt decodes one row of columns whose lengths are valid.
func decodeUnassignedAt(
	table *strategy.Table, columns *pluginproto.Unassigned, row int,
) (entry strategy.Unassigned, err error) {
	p, err := partitionAt(table, int64(columns.Partitions[row]))
	if err != nil {
		return entry, fmt.Errorf("unassigned: %w", err)
	}
	entry.Topic, entry.Partition = p.Topic, p.Partition
	entry.Intended = len(columns.Intended) > 0 && columns.Intended[row]

	var known bool
	entry.Reason, known = decodedReasons[columns.Reasons[row]]
	if !known {
		return entry, fmt.Errorf("partition %d of topic %q has the unknown reason %s",
			entry.Partition, entry.Topic, columns.Reasons[row])
	}

	// These two columns hold an index plus 1, so that 0 means none.
	if len(columns.ForMembers) > 0 && columns.ForMembers[row] != 0 {
		member := int64(columns.ForMembers[row]) - 1
		if member < 0 || member >= int64(len(table.Group.Members)) {
			return entry, fmt.Errorf("partition %d of topic %q waits for invalid member index %d (count %d)",
				entry.Partition, entry.Topic, member, len(table.Group.Members))
		}
		entry.For = table.Group.Members[member].ID
	}

	if len(columns.WithPartitions) > 0 && columns.WithPartitions[row] != 0 {
		with, err := partitionAt(table, int64(columns.WithPartitions[row])-1)
		if err != nil {
			return entry, fmt.Errorf("partition %d of topic %q moves with another: %w",
				entry.Partition, entry.Topic, err)
		}
		entry.With = &with
	}
	return entry, nil
}

// partitionAt converts an untrusted partition index to a partition.
func partitionAt(t *strategy.Table, number int64) (strategy.TopicPartition, error) {
	if number < 0 || number >= int64(t.Len()) {
		return strategy.TopicPartition{}, fmt.Errorf("invalid partition index %d (count %d)", number, t.Len())
	}
	return t.Name(int(number)), nil
}
