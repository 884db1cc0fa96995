package simulation

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/format/strictyaml"
	"github.com/assignkit/assignkit/strategy"
)

// events decodes the list of events.
func (d *decoder) events(value *node) ([]Event, error) {
	if value.kind() == null {
		return nil, nil
	}
	if value.kind() != list {
		return nil, d.at(value, "events must be a list, such as [join: 1], not %s", value)
	}
	// The initial assignment takes one of the steps.
	if len(value.Content) >= MaxSteps {
		return nil, d.at(value, "more than %d steps in all", MaxSteps)
	}

	return decodeEach(value.items(), d.event)
}

// eventKinds maps each event name to its decoder.
var eventKinds = map[string]func(d *decoder, n *node) (Event, error){
	"join":    (*decoder).join,
	"leave":   func(d *decoder, n *node) (Event, error) { p, err := d.patterns(n, "leave"); return Leave{p}, err },
	"deploy":  (*decoder).deploy,
	"restart": func(d *decoder, n *node) (Event, error) { p, err := d.patterns(n, "restart"); return Restart{p}, err },
	"grow":    (*decoder).grow,
	"create":  func(d *decoder, n *node) (Event, error) { t, err := d.topicList(n); return Create{t}, err },
	"delete":  (*decoder).delete,
	"set":     (*decoder).set,
	"measure": (*decoder).measure,

	"relocate": (*decoder).relocate,
}

// event decodes a mapping whose only key names the kind of event.
func (d *decoder) event(item *node) (Event, error) {
	names := slices.Sorted(maps.Keys(eventKinds))
	d.begin(item)
	switch {
	case item.kind() != mapping:
		return nil, d.at(item, "an event must be one of %s, followed by a value, not %s",
			strings.Join(names, ", "), item)
	case len(item.pairs()) != 1:
		position := item
		if len(item.pairs()) > 1 {
			position = item.pairs()[1].key
		}
		return nil, d.at(position, "an event must have exactly one of %s; this has %d fields",
			strings.Join(names, ", "), len(item.pairs()))
	}

	entry := item.pairs()[0]
	decode, ok := eventKinds[entry.key.Value]
	if !ok {
		hint := strictyaml.Suggest(entry.key.Value, names)
		return nil, d.at(entry.key, "no event %q; %s", clip(entry.key.Value), hint)
	}

	if entry.value.kind() == null {
		return nil, d.at(entry.value, "%s needs a value", entry.key.Value)
	}
	return decode(d, entry.value)
}

// patterns decodes the ids or patterns that select an event's members.
func (d *decoder) patterns(value *node, what string) ([]string, error) {
	list := items(value)
	if len(list) == 0 {
		return nil, d.at(value, "%s names no members", what)
	}

	patterns := make([]string, len(list))
	for i, item := range list {
		if isCount(item) {
			return nil, d.at(item,
				"%s takes member ids or patterns, not a number; quote an id that looks like a number", what)
		}
		pattern, err := d.name(item, "a pattern")
		if err != nil {
			return nil, err
		}

		// Matching against any id reveals a syntax error in the pattern.
		if _, err := matches(pattern, ""); err != nil {
			return nil, d.at(item, "pattern %q is malformed", clip(pattern))
		}

		d.subject(pattern, item)
		patterns[i] = pattern
	}
	return patterns, nil
}

// join decodes a Join event from a count or from members.
func (d *decoder) join(value *node) (Event, error) {
	if isCount(value) {
		count, err := d.number(value, "a number of members", 1, MaxMembers)
		return Join{Count: int(count)}, err
	}

	if value.kind() == scalar && podFlag.MatchString(value.Value) {
		return nil, d.at(value, "%q is the syntax of --join; add a pod as {count: 4, host: new}", clip(value.Value))
	}
	if slices.ContainsFunc(value.pairs(), func(field pair) bool { return field.key.Value == "count" }) {
		return d.countedJoin(value)
	}

	members, hosts, err := d.members(value, false)
	if err == nil && len(members) == 0 {
		return nil, d.at(value, "join names no members")
	}
	return Join{Members: members, Hosts: hosts}, err
}

// podFlag matches a new pod as the flag --join takes it.
var podFlag = regexp.MustCompile(`^\d+\s*,\s*host=`)

// countedJoin decodes a Join event from a count and what its members share.
func (d *decoder) countedJoin(value *node) (Event, error) {
	var like hostedMember
	var count int64
	fields := d.sharedFields(&like)
	fields["count"] = func(v *node) (err error) {
		count, err = d.number(v, "a number of members", 1, MaxMembers)
		return err
	}
	if err := d.fields(value, "a join with a count", fields); err != nil {
		return nil, err
	}

	event := Join{Count: int(count), Like: &like.Member}
	if like.host != "" {
		event.Hosts = []string{like.host}
	}
	return event, nil
}

// deploy decodes a Deploy event from its fields, or from patterns alone.
func (d *decoder) deploy(value *node) (Event, error) {
	if value.kind() != mapping {
		patterns, err := d.patterns(value, "deploy")
		return Deploy{Members: patterns}, err
	}

	var event Deploy
	var unavailable *node
	count := func(v *node, what string) (int, error) {
		parsed, err := d.number(v, what, 0, MaxMembers)
		return int(parsed), err
	}
	err := d.fields(value, "deploy", map[string]func(v *node) error{
		"members": func(v *node) (err error) { event.Members, err = d.patterns(v, "deploy"); return err },
		"surge":   func(v *node) (err error) { event.Surge, err = count(v, "surge"); return err },
		"max_unavailable": func(v *node) (err error) {
			unavailable = v
			event.MaxUnavailable, err = count(v, "max_unavailable")
			return err
		},
	})

	switch {
	case err != nil:
		return nil, err
	case event.Members == nil:
		return nil, d.at(value, "deploy needs the field members")
	case unavailable != nil && event.MaxUnavailable == 0 && event.Surge == 0:
		// Deploy would take this explicit 0 for an unset field, and use 1.
		return nil, d.at(unavailable, "deploy with max_unavailable 0 and no surge would never replace a member")
	}
	return event, nil
}

// grow decodes a Grow event.
func (d *decoder) grow(value *node) (Event, error) {
	if value.kind() != mapping || len(value.pairs()) == 0 {
		return nil, d.at(value, "grow must be a mapping of topics to their new partition counts, not %s", value)
	}

	event := Grow{Topics: make(map[string]int32, len(value.Content)/2)}
	for _, entry := range value.pairs() {
		count := *entry.value
		count.Value = strings.TrimPrefix(count.Value, "+")
		partitions, err := d.number(&count, "a number of partitions", 0, strategy.MaxPartitions)
		if err != nil {
			return nil, err
		}
		d.subject(entry.key.Value, entry.value)

		// A plain number is the new count, and one with a plus sign an
		// increase.
		if count.Value == entry.value.Value {
			event.Topics[entry.key.Value] = int32(partitions)
			continue
		}
		if event.By == nil {
			event.By = map[string]int32{}
		}
		event.By[entry.key.Value] = int32(partitions)
	}
	return event, nil
}

func (d *decoder) delete(value *node) (Event, error) {
	topics, err := d.names(value, "a topic's name")
	if err != nil {
		return nil, err
	}
	if len(topics) == 0 {
		return nil, d.at(value, "delete names no topics")
	}

	for _, item := range items(value) {
		d.subject(item.Value, item)
	}
	return Delete{Topics: topics}, nil
}

func (d *decoder) set(value *node) (Event, error) {
	var event Set
	err := d.fields(value, "set", map[string]func(v *node) error{
		"member": func(v *node) (err error) { event.Members, err = d.patterns(v, "set"); return err },
		"capacity": func(v *node) error {
			capacity, err := d.capacity(v)
			event.Capacity = &capacity
			return err
		},
		"rack": func(v *node) error {
			rack, err := d.name(v, "a rack")
			event.Rack = &rack
			return err
		},
		"topics": func(v *node) (err error) { event.Topics, err = d.subscription(v); return err },
		"labels": func(v *node) (err error) { event.Labels, err = d.labels(v); return err },
		"uptime": func(v *node) error {
			// A plus sign means an increase in grow, but would be ignored here.
			if strings.HasPrefix(v.Value, "+") {
				return d.at(v, "uptime %s: give the new value, not an increase", clip(v.Value))
			}
			uptime, err := d.uptime(v)
			event.Uptime = &uptime
			return err
		},
		"signals": func(v *node) (err error) { event.Signals, err = d.memberSignals(v); return err },
	})

	switch {
	case err != nil:
		return nil, err
	case event.Members == nil:
		return nil, d.at(value, "set needs the field member")
	}
	return event, nil
}
