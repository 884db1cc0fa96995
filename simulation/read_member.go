package simulation

import (
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

// members decodes a list of members. For the initial group, it also accepts a
// member count. In an event, it also accepts a single member. hosts has the
// host of each member, or is nil if none has one.
func (d *decoder) members(value *node, initial bool) (members []strategy.Member, hosts []string, err error) {
	if initial && isCount(value) {
		count, err := d.number(value, "a number of members", 0, MaxMembers)
		return NewMembers(nil, int(count)), nil, err
	}

	items := value.items()
	if value.kind() != list {
		if initial {
			return nil, nil, d.at(value, "members must be a list or a number, not %s", value)
		}
		items = []*node{value}

		// Split "a, b" into two members, as the --join flag does.
		if value.kind() == scalar && !value.quoted() {
			items = nil
			for id := range strings.SplitSeq(value.Value, ",") {
				item := *value
				item.Value = strings.TrimSpace(id)
				items = append(items, &item)
			}
		}
	}
	if len(items) > MaxMembers {
		return nil, nil, d.at(value, "more than %d members", MaxMembers)
	}

	members = make([]strategy.Member, len(items))
	for i, item := range items {
		member, err := d.member(item)
		if err != nil {
			return nil, nil, err
		}
		members[i] = member.Member

		if member.host != "" && hosts == nil {
			hosts = make([]string, len(items))
		}
		if hosts != nil {
			hosts[i] = member.host
		}
	}
	return members, hosts, nil
}

// A hostedMember is a member as a file describes it.
type hostedMember struct {
	strategy.Member
	host string
}

// member decodes a member from its fields, or from its id alone.
func (d *decoder) member(value *node) (hostedMember, error) {
	member := hostedMember{Generation: strategy.NoGeneration}
	if value.kind() == scalar {
		if hasProperty(value) {
			return member, d.at(value,
				"%q is not a member's id; describe a member as {id: c, rack: a, labels: {tier: gold}}",
				clip(value.Value))
		}
		id, err := d.name(value, "a member's id")
		d.subject(id, value)
		member.ID = id
		return member, err
	}

	var idNode *node
	fields := d.sharedFields(&member)
	maps.Copy(fields, map[string]func(v *node) error{
		"id": func(v *node) (err error) {
			idNode = v
			member.ID, err = d.name(v, "a member's id")
			return err
		},
		"instance": func(v *node) (err error) { member.InstanceID, err = d.name(v, "an instance id"); return err },
		"owned":    func(v *node) (err error) { member.Owned, err = d.owned(v); return err },
		"generation": func(v *node) error {
			generation, err := d.number(v, "a generation", int64(strategy.NoGeneration), maxGeneration)
			member.Generation = int32(generation)
			return err
		},
	})
	if err := d.fields(value, "a member", fields); err != nil {
		return member, err
	}

	if idNode == nil {
		return member, d.at(value, "a member has no id")
	}
	d.subject(member.ID, idNode)
	return member, nil
}

// sharedFields returns the decoders of the fields that several members can have
// in common.
func (d *decoder) sharedFields(member *hostedMember) map[string]func(v *node) error {
	return map[string]func(v *node) error{
		"host":   func(v *node) (err error) { member.host, err = d.name(v, "a host"); return err },
		"rack":   func(v *node) (err error) { member.Rack, err = d.name(v, "a rack"); return err },
		"topics": func(v *node) (err error) { member.Topics, err = d.subscription(v); return err },
		"capacity": func(v *node) (err error) {
			member.Capacity, err = d.capacity(v)
			member.Draining = member.Capacity == 0
			return err
		},
		"labels":  func(v *node) (err error) { member.Labels, err = d.labels(v); return err },
		"uptime":  func(v *node) (err error) { member.Uptime, err = d.uptime(v); return err },
		"signals": func(v *node) (err error) { member.Signals, err = d.memberSignals(v); return err },
	}
}

// initialMembers decodes the field members into a scenario.
func (d *decoder) initialMembers(value *node, scenario *Scenario) error {
	members, hosts, err := d.members(value, true)
	if err != nil {
		return err
	}

	scenario.Group.Members = members
	if hosts != nil {
		scenario.Hosts = map[string]string{}
	}
	for i, host := range hosts {
		if host != "" {
			scenario.Hosts[members[i].ID] = host
		}
	}
	return nil
}

// pods decodes the field pods, and spreads the scenario's members over them.
func (d *decoder) pods(value *node, scenario *Scenario) error {
	members := scenario.Group.Members
	switch {
	case len(members) == 0:
		return d.at(value, "pods needs the field members, with the number of members in all pods together")
	case scenario.Hosts != nil:
		return d.at(value, "pods cannot be used if members have the field host; use only one of them")
	}

	count, err := d.number(value, "pods", 1, int64(len(members)))
	scenario.Hosts = preview.Pods(members, int(count))
	return err
}

// property matches a member's property in the syntax of a command-line flag,
// such as rack=a. Other ids with an equals sign, such as CN=app, are ordinary.
var property = regexp.MustCompile(`(^|[,;\s])(rack|capacity|topics|instance|uptime|(label|signal)s?(\.[^=]+)?)=`)

// hasProperty reports whether a bare id has a property in it. A quoted id is
// literal, unless the property follows a comma.
func hasProperty(n *node) bool {
	text := n.Value
	if n.quoted() {
		_, text, _ = strings.Cut(text, ",")
	}
	return property.MatchString(text)
}

func (d *decoder) capacity(n *node) (int32, error) {
	x, err := d.number(n, "a capacity", 0, strategy.MaxCapacity)
	return int32(x), err
}

// subscription decodes a member's topics. [decoder.references] later checks
// that they exist.
func (d *decoder) subscription(value *node) ([]string, error) {
	if value.kind() == null {
		return nil, d.at(value, "topics has no value; omit it to subscribe to all topics, or write topics: [] for none")
	}

	topics, err := d.names(value, "a topic's name")
	if err != nil {
		return nil, err
	}
	d.named = append(d.named, items(value)...)
	return topics, nil
}

func (d *decoder) labels(value *node) (map[string]string, error) {
	if value.kind() != mapping {
		return nil, d.at(value, "labels must be a mapping of names to strings, not %s", value)
	}

	labels := make(map[string]string, len(value.Content)/2)
	for _, label := range value.pairs() {
		if label.value.kind() != scalar {
			return nil, d.at(label.value, "label %s must be a string, not %s", clip(label.key.Value), label.value)
		}
		labels[label.key.Value] = label.value.Value
	}
	return labels, nil
}

// owned decodes the partitions that a member claims to own. It accepts
// nonexistent partitions, because a claim may be stale.
func (d *decoder) owned(value *node) ([]strategy.TopicPartitions, error) {
	if value.kind() != mapping {
		return nil, d.at(value, "owned must be a mapping of topics to lists of partitions, not %s", value)
	}

	var owned []strategy.TopicPartitions
	for _, entry := range value.pairs() {
		if entry.value.kind() != list {
			return nil, d.at(entry.value, "owned partitions of %s must be a list, not %s",
				clip(entry.key.Value), entry.value)
		}
		partitions, err := decodeEach(entry.value.items(), d.partition)
		if err != nil {
			return nil, err
		}

		// Unlike a partition, the topic must exist in at least one step.
		d.named = append(d.named, entry.key)
		if len(partitions) > 0 {
			slices.Sort(partitions)
			partitions = slices.Compact(partitions)
			owned = append(owned, strategy.TopicPartitions{Topic: entry.key.Value, Partitions: partitions})
		}
	}

	slices.SortFunc(owned, func(a, b strategy.TopicPartitions) int { return strings.Compare(a.Topic, b.Topic) })
	return owned, nil
}

// uptime decodes a duration such as 10m, or a number of seconds.
func (d *decoder) uptime(value *node) (time.Duration, error) {
	// The upper bound keeps the nanoseconds within an int64.
	if seconds, ok := float(value); ok && seconds >= 0 && seconds < math.MaxInt64/float64(time.Second) {
		return time.Duration(math.Round(seconds * float64(time.Second))), nil
	}
	if value.kind() == scalar {
		if duration, err := time.ParseDuration(value.Value); err == nil && duration >= 0 {
			return duration, nil
		}
	}
	return 0, d.at(value, "uptime must be a duration such as 10m, or a number of seconds, not %s", value)
}

func (d *decoder) memberSignals(n *node) (map[string]float64, error) {
	signals := map[string]float64{}
	err := d.eachSignal(n, func(name string, v *node) (err error) {
		signals[name], err = d.signal(v)
		return err
	})
	return signals, err
}
