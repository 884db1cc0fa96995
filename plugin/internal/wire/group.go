// Package wire converts groups and assignments to and from plugin protocol
// messages. Decoders check all indexes and counts, so that another process
// cannot cause a panic or an unbounded allocation.
//
// It also has the settings on which an application and a plugin must agree. All
// functions are pure.
package wire

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/alias"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// MaxMessage is the largest message, in bytes, in either direction.
const MaxMessage = 64 << 20

// AssignRequest encodes a group as a request of parallel arrays, called
// columns. The request shares memory with the group.
func AssignRequest(table *strategy.Table) *pluginproto.AssignRequest {
	group := table.Group
	topics := newNames(len(group.Topics))
	racks := newNames(0)
	request := &pluginproto.AssignRequest{
		Group: text(group.Name), Generation: group.Generation, Leader: text(group.Leader),
		PartitionCounts: make([]int32, len(group.Topics)),
		Members:         make([]*pluginproto.Member, len(group.Members)),
		Owners:          encodeOwners(table),
	}

	// Existing topics get the first indexes, which PartitionCounts shares.
	// Topics that only members mention follow them.
	for i := range group.Topics {
		topic := &group.Topics[i]
		topics.number(topic.Name)
		request.PartitionCounts[i] = topic.Partitions
		if len(topic.Weights) > 0 || len(topic.Racks) > 0 || len(topic.LeaderRacks) > 0 || len(topic.Signals) > 0 {
			detail := encodeDetail(int32(i), topic, racks)
			request.Details = append(request.Details, detail)
		}
	}

	subscriptions := subscriptions{topics: topics, known: map[string]int32{}}
	messages := make([]pluginproto.Member, len(group.Members)) // allocate all members at once
	for i := range group.Members {
		member := &group.Members[i]
		message := &messages[i]
		message.Id = text(member.ID)
		message.InstanceId = text(member.InstanceID)
		message.Rack = text(member.Rack)
		message.Subscription = subscriptions.number(member.Topics)
		message.Generation = member.Generation
		message.Capacity = member.Capacity
		message.Draining = member.Draining
		message.Labels = labels(member.Labels, text)
		message.UserData = member.UserData
		message.UptimeNs = int64(member.Uptime)
		message.Signals = signals(member.Signals, text)

		// If a member's claims are all valid and sorted, Owners already has
		// them.
		if !table.Tidy(i) {
			message.Owned = encodePartitions(member.Owned, topics)
		}
		message.Releasing = encodePartitions(member.Releasing, topics)
		message.Expecting = encodePartitions(member.Expecting, topics)
		request.Members[i] = message
	}

	// The name lists are complete only now that all members are encoded.
	request.Topics = texts(topics.list)
	request.Racks = texts(racks.list)
	request.Subscriptions = subscriptions.list
	return request
}

// encodeDetail encodes a topic's weights, racks and signals. It adds new rack
// names to racks.
func encodeDetail(index int32, topic *strategy.Topic, racks *names) *pluginproto.TopicDetail {
	detail := &pluginproto.TopicDetail{Topic: index, Weights: topic.Weights}
	for _, list := range topic.Racks {
		detail.RackCounts = append(detail.RackCounts, int32(len(list)))
		for _, rack := range list {
			number := racks.number(rack)
			detail.Racks = append(detail.Racks, number)
		}
	}

	// A leader's rack is an index plus 1, so that 0 means unknown.
	for partition, rack := range topic.LeaderRacks {
		if detail.LeaderRacks == nil {
			detail.LeaderRacks = make([]int32, len(topic.LeaderRacks))
		}
		if rack != "" {
			detail.LeaderRacks[partition] = racks.number(rack) + 1
		}
	}

	// Sort the signals, so that equal groups have equal requests.
	for _, name := range slices.Sorted(maps.Keys(topic.Signals)) {
		detail.Signals = append(detail.Signals, &pluginproto.Signal{Name: text(name), Values: topic.Signals[name]})
	}
	return detail
}

// decodeDetail decodes weights, racks and signals into topic.
func decodeDetail(topic *strategy.Topic, detail *pluginproto.TopicDetail, racks []string) (err error) {
	topic.Weights = detail.Weights
	topic.Racks, err = splitNames(detail.RackCounts, detail.Racks, racks)
	if err != nil {
		return fmt.Errorf("racks of topic %q: %w", topic.Name, err)
	}

	// A leader's rack is an index plus 1, so that 0 means unknown.
	if len(detail.LeaderRacks) > 0 {
		topic.LeaderRacks = make([]string, len(detail.LeaderRacks))
	}
	for partition, rack := range detail.LeaderRacks {
		if rack < 0 || int(rack) > len(racks) {
			return fmt.Errorf("leaders' racks of topic %q: invalid name index %d (count %d)", topic.Name, int64(rack)-1,
				len(racks))
		}
		if rack > 0 {
			topic.LeaderRacks[partition] = racks[rack-1]
		}
	}

	if len(detail.Signals) > 0 {
		topic.Signals = make(map[string][]float64, len(detail.Signals))
	}
	for _, signal := range detail.Signals {
		name := raw(signal.Name)
		if _, twice := topic.Signals[name]; twice {
			return fmt.Errorf("topic %q has signal %q twice", topic.Name, name)
		}
		topic.Signals[name] = signal.Values
	}
	return nil
}

// subscriptions gives each distinct topic list an index.
type subscriptions struct {
	topics     *names
	known      map[string]int32 // index in list, keyed by the encoded topic indexes
	list       []*pluginproto.Subscription
	last       []string // the previous member's topics; the next member's are usually equal
	lastNumber int32
	key        []byte
}

// number returns a topic list's index, and adds the list if it is new.
func (s *subscriptions) number(list []string) int32 {
	if len(s.list) > 0 && alias.Equal(list, s.last) {
		return s.lastNumber
	}

	// A slice cannot be a map key, so the key has four bytes for each topic.
	numbers := make([]int32, len(list))
	s.key = s.key[:0]
	for i, name := range list {
		n := s.topics.number(name)
		numbers[i] = n
		s.key = append(s.key, byte(n), byte(n>>8), byte(n>>16), byte(n>>24))
	}

	index, ok := s.known[string(s.key)]
	if !ok {
		index = int32(len(s.list))
		s.known[string(s.key)] = index
		s.list = append(s.list, &pluginproto.Subscription{Topics: numbers})
	}

	s.last, s.lastNumber = list, index
	return index
}

// encodePartitions encodes a partition list as parallel arrays. It returns nil
// for an empty list.
func encodePartitions(list []strategy.TopicPartitions, topics *names) *pluginproto.Partitions {
	if len(list) == 0 {
		return nil
	}

	// Topics and Counts share one allocation.
	count := len(list)
	columns := &pluginproto.Partitions{Partitions: make([]int32, 0, strategy.Count(list))}
	both := make([]int32, 2*count)
	columns.Topics, columns.Counts = both[:count:count], both[count:]

	for i := range list {
		columns.Topics[i] = topics.number(list[i].Topic)
		columns.Counts[i] = int32(len(list[i].Partitions))
		columns.Partitions = append(columns.Partitions, list[i].Partitions...)
	}
	return columns
}

// Group decodes a request. The group passes [strategy.Group.Check] and shares
// memory with the request.
func Group(request *pluginproto.AssignRequest) (*strategy.Group, error) {
	if len(request.PartitionCounts) > len(request.Topics) {
		return nil, fmt.Errorf("%d counts of partitions for %d topics",
			len(request.PartitionCounts), len(request.Topics))
	}

	topics := raws(request.Topics)
	racks := raws(request.Racks)
	group := &strategy.Group{
		Name: raw(request.Group), Generation: request.Generation, Leader: raw(request.Leader),
		Topics:  make([]strategy.Topic, len(request.PartitionCounts)),
		Members: make([]strategy.Member, len(request.Members)),
	}

	for i, n := range request.PartitionCounts {
		group.Topics[i] = strategy.Topic{Name: topics[i], Partitions: n}
	}
	for _, detail := range request.Details {
		if detail.Topic < 0 || int(detail.Topic) >= len(group.Topics) {
			return nil, fmt.Errorf("details of invalid topic index %d (count %d)", detail.Topic, len(group.Topics))
		}
		if err := decodeDetail(&group.Topics[detail.Topic], detail, racks); err != nil {
			return nil, err
		}
	}

	// Members with the same subscription share one list of topics.
	subscribed := make([][]string, len(request.Subscriptions))
	for i, s := range request.Subscriptions {
		var err error
		subscribed[i], err = lookUpNames(s.Topics, topics)
		if err != nil {
			return nil, fmt.Errorf("subscription number %d: %w", i, err)
		}
	}

	for i, message := range request.Members {
		var err error
		group.Members[i], err = decodeMember(message, topics, subscribed)
		if err != nil {
			return nil, fmt.Errorf("member %q: %w", message.Id, err)
		}
	}

	// So far, the members have only the claims that Owners could not express.
	if err := decodeOwners(group, request.Owners); err != nil {
		return nil, err
	}
	return group, group.Check()
}

// decodeMember decodes a member. subscribed has each subscription's topics.
func decodeMember(
	message *pluginproto.Member, topics []string, subscribed [][]string,
) (member strategy.Member, err error) {
	if message.Subscription < 0 || int(message.Subscription) >= len(subscribed) {
		return member, fmt.Errorf("invalid subscription index %d (count %d)", message.Subscription, len(subscribed))
	}

	member = strategy.Member{
		ID:         raw(message.Id),
		InstanceID: raw(message.InstanceId),
		Rack:       raw(message.Rack),
		Topics:     subscribed[message.Subscription],
		Generation: message.Generation,
		Capacity:   message.Capacity,
		Draining:   message.Draining,
		Labels:     labels(message.Labels, raw),
		UserData:   message.UserData,
		Uptime:     time.Duration(message.UptimeNs),
		Signals:    signals(message.Signals, raw),
	}

	member.Owned, err = decodePartitions(message.Owned, topics)
	if err != nil {
		return member, err
	}
	member.Releasing, err = decodePartitions(message.Releasing, topics)
	if err != nil {
		return member, err
	}
	member.Expecting, err = decodePartitions(message.Expecting, topics)
	return member, err
}

// decodePartitions decodes a partition list, and looks up its topic names in
// topics.
func decodePartitions(columns *pluginproto.Partitions, topics []string) ([]strategy.TopicPartitions, error) {
	if columns == nil {
		return nil, nil
	}
	if len(columns.Topics) != len(columns.Counts) {
		return nil, fmt.Errorf("%d counts of partitions for %d topics", len(columns.Counts), len(columns.Topics))
	}

	// Each topic takes the next partitions. Its slice is capped, so that an
	// append cannot overwrite those of the following topic.
	out := make([]strategy.TopicPartitions, len(columns.Topics))
	rest := columns.Partitions
	for i, topic := range columns.Topics {
		count := int(columns.Counts[i])
		if topic < 0 || int(topic) >= len(topics) {
			return nil, fmt.Errorf("invalid topic index %d (count %d)", topic, len(topics))
		}
		if count < 0 || count > len(rest) {
			return nil, fmt.Errorf("%d partitions of topic %q, but only %d are left", count, topics[topic], len(rest))
		}
		out[i] = strategy.TopicPartitions{Topic: topics[topic], Partitions: rest[:count:count]}
		rest = rest[count:]
	}

	if len(rest) > 0 {
		return nil, fmt.Errorf("%d partitions belong to no topic", len(rest))
	}
	if len(out) == 0 {
		return nil, nil
	}
	return out, nil
}

// splitNames looks up names by their indexes, and splits the names into
// consecutive lists. List i has counts[i] names.
func splitNames(counts, numbers []int32, list []string) ([][]string, error) {
	if len(counts) == 0 && len(numbers) == 0 {
		return nil, nil
	}
	rest, err := lookUpNames(numbers, list)
	if err != nil {
		return nil, err
	}

	out := make([][]string, len(counts))
	for i, count := range counts {
		if count < 0 || int(count) > len(rest) {
			return nil, fmt.Errorf("%d entries for partition %d, but only %d are left", count, i, len(rest))
		}
		out[i] = rest[:count:count]
		rest = rest[count:]
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d entries belong to no partition", len(rest))
	}
	return out, nil
}

// lookUpNames looks up names by their indexes.
func lookUpNames(numbers []int32, list []string) ([]string, error) {
	out := make([]string, len(numbers))
	for i, n := range numbers {
		if n < 0 || int(n) >= len(list) {
			return nil, fmt.Errorf("invalid name index %d (count %d)", n, len(list))
		}
		out[i] = list[n]
	}
	return out, nil
}

// bases returns the group-wide index of each topic's first partition. A final
// element holds the total number of partitions.
func bases(group *strategy.Group) ([]int32, error) {
	base := make([]int32, len(group.Topics)+1)
	total := int64(0)
	for i := range group.Topics {
		base[i] = int32(total)
		total += int64(max(0, group.Topics[i].Partitions))
		if total > math.MaxInt32 {
			return nil, fmt.Errorf("more than %d partitions", math.MaxInt32)
		}
	}
	base[len(group.Topics)] = int32(total)
	return base, nil
}
