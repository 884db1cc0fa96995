package source

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/format/topicname"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// setMembers parses --members. For a count, [simulation.NewMembers] supplies
// the names.
func (o *Options) setMembers(text string) error {
	event, err := parseMembers(text)
	if err != nil {
		return err
	}
	event = numberInstances(event, nil)

	o.Members = event.Members
	o.counted = event.Members == nil
	if o.counted {
		o.Members = simulation.NewMembers(nil, event.Count)
	}
	if o.counted && event.Like != nil {
		for i := range o.Members {
			o.Members[i] = withID(*event.Like, o.Members[i].ID)
		}
	}

	if event.Hosts == nil {
		return nil
	}
	o.hosts = map[string]string{}
	for i := range o.Members {
		if host := event.Hosts[i%len(event.Hosts)]; host != "" {
			o.hosts[o.Members[i].ID] = host
		}
	}
	return nil
}

func withID(m strategy.Member, id string) strategy.Member {
	m.ID = id
	return m
}

// parseMembers parses a count or a list of names, with their properties:
// "2,rack=x" or "a,b,rack=x,c,rack=y".
func parseMembers(text string) (simulation.Join, error) {
	var event simulation.Join
	batches, err := splitBatches(text)
	if err != nil {
		return event, err
	}

	seen := map[string]bool{}
	for _, run := range batches {
		template, host, err := run.template()
		if err != nil {
			return event, err
		}

		// Counted members get their names later, so the event carries only
		// their template.
		if run.isCount() {
			if len(batches) > 1 {
				return event, fmt.Errorf("the number %s cannot be combined with other members; name them all",
					run.names[0])
			}
			if run.properties != nil {
				event.Like = &template
			}
			if host != "" {
				event.Hosts = []string{host}
			}
			event.Count, err = memberCount(run.names[0])
			return event, err
		}

		for _, name := range run.names {
			if seen[name] {
				return event, fmt.Errorf("member %s is listed twice", name)
			}
			seen[name] = true
			event.Members = append(event.Members, withID(template, name))
			event.Hosts = append(event.Hosts, host)
		}
	}

	if strings.Join(event.Hosts, "") == "" {
		event.Hosts = nil
	}
	return event, nil
}

// A batch is a run of names, or a count, and the properties that follow it.
type batch struct {
	names, properties []string
	quoted            bool // the last item is in quotes, so its end is certain
}

func splitBatches(text string) ([]*batch, error) {
	items, err := splitList(text)
	if err != nil {
		return nil, err
	}
	var batches []*batch
	var last *batch
	var odd string // the first name that reads as something else
	for _, item := range items {
		name, property := cutMember(item.text)
		if isYAML(name) {
			return nil, fmt.Errorf("%q is not a member's name; write properties as in c,rack=a", name)
		}
		if odd == "" && !item.quoted && (notOneName.MatchString(name) || isDigits(name) && last.endsInWord()) {
			odd = name
		}
		if name != "" {
			if last == nil || last.properties != nil {
				last = &batch{}
				batches = append(batches, last)
			}
			last.names = append(last.names, name)
		}
		if last == nil {
			return nil, fmt.Errorf("%q: a property must follow a name or a number, as in c,rack=a", item.text)
		}
		last.quoted = item.quoted
		if property != "" {
			last.properties = append(last.properties, property)
		}
	}

	if err := checkLabelList(batches); err != nil {
		return nil, err
	}
	if odd != "" {
		return nil, fmt.Errorf("%q is not a member's name; give a number such as 12, or each name as in a,b,rack=x; "+
			"put an unusual name in double quotes", odd)
	}
	return batches, nil
}

// checkLabelList rejects bare names after a final label, as in
// "c,label.tier=gold,trial". They read as further values, which bench's --label
// accepts.
func checkLabelList(batches []*batch) error {
	if len(batches) < 2 {
		return nil
	}
	before, last := batches[len(batches)-2], batches[len(batches)-1]
	property := before.properties[len(before.properties)-1]
	if last.properties != nil || before.quoted || !strings.HasPrefix(property, "label.") {
		return nil
	}
	return fmt.Errorf(`%s,%s: a label takes one value; write "%[1]s,%[3]s" with the quotes, or if %[2]s is a member, `+
		"give it a property, such as capacity=1", property, last.names[0], strings.Join(last.names, ","))
}

// notOneName matches what reads as several names or as a property, such as
// "a b", p{1..8}, p[1-8] or 3x4. It also matches full-width digits and invisible
// characters, which would turn a number into a name.
var notOneName = regexp.MustCompile(`[\s;；=*×{}０-９\p{Cf}]|\.\.|\[\d+-\d+\]|^(label|signal)\.|^[1-9]\d*[xX]\d+$`)

func isDigits(name string) bool { return name != "" && strings.Trim(name, "0123456789") == "" }

// endsInWord reports whether the batch's last name is no number. A number after
// it reads as a count, or as a further value of a label. b may be nil.
func (b *batch) endsInWord() bool { return b != nil && !isDigits(b.names[len(b.names)-1]) }

// isYAML reports whether a name is a piece of a scenario file's syntax.
func isYAML(name string) bool {
	key, _, colon := strings.Cut(name, ":")
	keys := []string{"rack", "capacity", "topics", "uptime", "labels"}
	return strings.HasPrefix(name, "{") || colon && (slices.Contains(keys, key) || strings.HasPrefix(key, "label."))
}

// isCount reports whether the batch is meant as a number. An IP address is not.
func (b *batch) isCount() bool {
	return len(b.names) == 1 && strings.Trim(b.names[0], "-+.0123456789") == "" && strings.Count(b.names[0], ".") < 3
}

// template returns a member with the batch's properties and no ID, and its
// host.
func (b *batch) template() (m strategy.Member, host string, err error) {
	m = strategy.Member{Generation: strategy.NoGeneration}
	var set simulation.Set
	err = eachProperty(b.properties, func(key, value string) error {
		if key == "host" && value == "" {
			return errors.New("host= needs the name of a pod, as in 4,host=new")
		}
		if key == "host" {
			host = value
			return nil
		}
		if key != "instance" {
			return setProperty(&set, key, value)
		}
		if len(b.names) > 1 {
			return fmt.Errorf("instance=%s must follow a single name or a number", value)
		}
		if value == "" && b.isCount() {
			return errors.New("instance= needs a name for the new members, as in 2,instance=web")
		}
		m.InstanceID = value
		return nil
	})
	m.Topics = set.Topics
	m.Labels = set.Labels
	m.Signals = set.Signals
	if set.Capacity != nil {
		m.Capacity, m.Draining = *set.Capacity, *set.Capacity == 0
	}
	if set.Rack != nil {
		m.Rack = *set.Rack
	}
	if set.Uptime != nil {
		m.Uptime = *set.Uptime
	}
	return m, host, err
}

func memberCount(text string) (int, error) {
	n, err := strconv.Atoi(text)
	switch {
	case err != nil && !isRange(err):
		return 0, fmt.Errorf("%q is neither a number nor a list of names", text)
	case n < 0:
		return 0, fmt.Errorf("%s: the number of members must not be negative", text)
	case n > simulation.MaxMembers:
		return 0, fmt.Errorf("%s: the maximum is %d members", text, simulation.MaxMembers)
	}
	return n, nil
}

// keyLike matches text that may be meant as a property's key. It allows spaces,
// so that a missing comma, as in "c rack=a", is an error and not a name.
var keyLike = regexp.MustCompile(`^\s*(label|signal)\.|^[\pL\w\s.-]*$`)

// cutMember splits an item of the form MEMBER:KEY=VALUE. If the item is only a
// property, the member is "". If it is only a name, the property is "".
func cutMember(item string) (member, property string) {
	key, _, ok := strings.Cut(item, "=")
	if !ok {
		return item, ""
	}
	colon := strings.LastIndexByte(key, ':')
	switch {
	case strings.HasPrefix(key, "label."):
		return "", item
	case !keyLike.MatchString(key[colon+1:]):
		return item, ""
	case colon < 0:
		return "", item
	}
	return strings.TrimSpace(item[:colon]), item[colon+1:]
}

// eachProperty calls f with each KEY=VALUE. It rejects a repeated key.
func eachProperty(items []string, f func(key, value string) error) error {
	seen := map[string]bool{}
	for _, item := range items {
		key, value, ok := strings.Cut(item, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch {
		case !ok:
			return fmt.Errorf("%q is not KEY=VALUE", item)
		case seen[key]:
			return fmt.Errorf("%s is given twice", key)
		case strings.Contains(value, "=") && strings.ContainsAny(value, " ;&"):
			return fmt.Errorf("%q: separate properties with commas", item)
		}
		seen[key] = true
		err := f(key, value)
		if err != nil {
			return err
		}
	}
	return nil
}

// setProperty parses one property of a member.
func setProperty(event *simulation.Set, key, value string) error {
	signal, isSignal := strings.CutPrefix(key, "signal.")
	label, isLabel := strings.CutPrefix(key, "label.")
	switch {
	case strings.HasPrefix(value, "+") && !isLabel:
		// The number parsers accept a plus sign, but in --grow it means an
		// increase.
		return fmt.Errorf("%s=%s: give the new value, not an increase", key, value)

	case isLabel && label != "":
		if event.Labels == nil {
			event.Labels = map[string]string{}
		}
		event.Labels[label] = value

	case key == "topics":
		event.Topics = strings.Split(value, "+")
		if slices.Contains(event.Topics, "") {
			return fmt.Errorf("topics %q is not a list such as orders+payments", value)
		}
		for _, topic := range event.Topics {
			if err := topicname.Check(topic); err != nil {
				return fmt.Errorf("%w, as in topics=orders+payments", err)
			}
		}

	case key == "capacity":
		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil || n < 0 || n > strategy.MaxCapacity {
			return fmt.Errorf("capacity %q is not a number from 0 to %d", value, strategy.MaxCapacity)
		}
		event.Capacity = new(int32(n))

	case key == "rack":
		event.Rack = &value

	case key == "uptime":
		uptime, err := time.ParseDuration(value)
		if err != nil || uptime < 0 {
			return fmt.Errorf("uptime %q is not a duration such as 10m", value)
		}
		event.Uptime = &uptime

	case isSignal && signal != "":
		number, err := strconv.ParseFloat(value, 64)
		// The negated comparison also rejects NaN.
		if err != nil || !(math.Abs(number) <= strategy.MaxWeight) {
			return fmt.Errorf("signal %q: %q is not a number within ±%v", signal, value, strategy.MaxWeight)
		}
		if event.Signals == nil {
			event.Signals = map[string]float64{}
		}
		event.Signals[signal] = number

	case key == "host":
		return fmt.Errorf("a member cannot change its host; to set a label, write label.host=%s", value)

	default:
		return fmt.Errorf("unknown key %q; use capacity, rack, topics, uptime, label.NAME or signal.NAME, "+
			"and for new members also host or instance", key)
	}
	return nil
}
