package source

import (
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
		capacity := int32(n)
		event.Capacity = &capacity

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
