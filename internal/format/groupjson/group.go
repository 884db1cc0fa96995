package groupjson

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// AppendGroup appends a group without a newline, and keeps the order of its
// topics and members. [Decode] can read the result, unless the group lists a
// topic or member twice. The format omits the group's name, generation and
// leader. It also omits user data and the capacity of draining members.
func AppendGroup(dst []byte, group *strategy.Group) []byte {
	dst = append(dst, `{"topics":{`...)
	var hasRacks, hasWeights, hasLeaders bool
	signals := map[string]bool{}
	for i := range group.Topics {
		topic := &group.Topics[i]
		dst = appendKey(dst, i, topic.Name)
		dst = strconv.AppendInt(dst, int64(topic.Partitions), 10)
		hasRacks = hasRacks || len(topic.Racks) > 0
		hasWeights = hasWeights || len(topic.Weights) > 0
		hasLeaders = hasLeaders || len(topic.LeaderRacks) > 0
		for name, list := range topic.Signals {
			if len(list) > 0 {
				signals[name] = true
			}
		}
	}

	dst = append(dst, `},"members":[`...)
	var subscription []byte
	for i := range group.Members {
		if i > 0 {
			dst = append(dst, ',')
		}

		// Subscriptions are most of a large group, and mostly equal.
		member := &group.Members[i]
		if i == 0 || !slices.Equal(member.Topics, group.Members[i-1].Topics) {
			subscription = appendStrings(subscription[:0], member.Topics)
		}
		dst = appendMember(dst, member, subscription)
	}
	dst = append(dst, ']')

	// An optional field is written only if some topic has values for it.
	if hasRacks {
		dst = append(dst, `,"racks":`...)
		dst = appendByTopic(dst, group,
			func(t *strategy.Topic) [][]string { return t.Racks }, appendStrings)
	}
	if hasWeights {
		dst = append(dst, `,"weights":`...)
		dst = appendByTopic(dst, group,
			func(t *strategy.Topic) []float64 { return t.Weights }, appendFloat)
	}
	if hasLeaders {
		dst = append(dst, `,"leader_racks":`...)
		dst = appendByTopic(dst, group,
			func(t *strategy.Topic) []string { return t.LeaderRacks }, AppendString)
	}
	if len(signals) > 0 {
		dst = append(dst, `,"signals":{`...)
		for i, name := range slices.Sorted(maps.Keys(signals)) {
			dst = appendKey(dst, i, name)
			dst = appendByTopic(dst, group,
				func(t *strategy.Topic) []float64 { return t.Signals[name] }, appendFloat)
		}
		dst = append(dst, '}')
	}
	return append(dst, '}')
}

// appendByTopic appends an object that maps each topic to a list, which the
// given function supplies. It omits empty lists.
func appendByTopic[T any](
	dst []byte, g *strategy.Group, of func(*strategy.Topic) []T, write func([]byte, T) []byte,
) []byte {
	dst = append(dst, '{')
	n := 0
	for i := range g.Topics {
		if list := of(&g.Topics[i]); len(list) > 0 {
			dst = appendList(appendKey(dst, n, g.Topics[i].Name), list, write)
			n++
		}
	}
	return append(dst, '}')
}

// appendMember appends a member's object, without the optional fields that are
// unset. subscription is the member's topics as JSON.
func appendMember(dst []byte, member *strategy.Member, subscription []byte) []byte {
	dst = append(dst, `{"id":`...)
	dst = AppendString(dst, member.ID)
	text := func(key, value string) {
		if value != "" {
			dst = appendKey(dst, 1, key) // never the first key, so it needs a comma
			dst = AppendString(dst, value)
		}
	}
	text("instance", member.InstanceID)
	text("rack", member.Rack)

	dst = append(dst, `,"topics":`...)
	dst = append(dst, subscription...)
	if len(member.Owned) > 0 {
		dst = append(dst, `,"owned":`...)
		dst = append(dst, '{')
		for i, tp := range member.Owned { // write the topics in the order in which the member listed them
			dst = appendKey(dst, i, tp.Topic)
			dst = appendNumbers(dst, tp.Partitions)
		}
		dst = append(dst, '}')
	}
	if member.Generation != strategy.NoGeneration {
		dst = append(dst, `,"generation":`...)
		dst = strconv.AppendInt(dst, int64(member.Generation), 10)
	}

	// In JSON, a capacity of 0 means draining. In a Member, it means the
	// default.
	switch {
	case member.Draining:
		dst = append(dst, `,"capacity":0`...)
	case member.Capacity != 0:
		dst = append(dst, `,"capacity":`...)
		dst = strconv.AppendInt(dst, int64(member.Capacity), 10)
	}

	if len(member.Labels) > 0 {
		dst = append(dst, `,"labels":{`...)
		for i, key := range slices.Sorted(maps.Keys(member.Labels)) {
			dst = appendKey(dst, i, key)
			dst = AppendString(dst, member.Labels[key])
		}
		dst = append(dst, '}')
	}
	if member.Uptime != 0 {
		dst = append(dst, `,"uptime":`...)
		dst = appendSeconds(dst, member.Uptime)
	}
	if len(member.Signals) > 0 {
		dst = append(dst, `,"signals":{`...)
		for i, name := range slices.Sorted(maps.Keys(member.Signals)) {
			dst = appendKey(dst, i, name)
			dst = appendFloat(dst, member.Signals[name])
		}
		dst = append(dst, '}')
	}
	return append(dst, '}')
}

func appendList[T any](dst []byte, list []T, write func([]byte, T) []byte) []byte {
	dst = append(dst, '[')
	for i, v := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = write(dst, v)
	}
	return append(dst, ']')
}

func appendStrings(dst []byte, list []string) []byte { return appendList(dst, list, AppendString) }

// appendSeconds appends a non-negative duration in seconds, without rounding.
func appendSeconds(dst []byte, d time.Duration) []byte {
	dst = strconv.AppendInt(dst, int64(d/time.Second), 10)
	if rest := d % time.Second; rest > 0 {
		dst = append(dst, strings.TrimRight(fmt.Sprintf(".%09d", rest), "0")...)
	}
	return dst
}

func appendFloat(dst []byte, f float64) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) { // Group.Check rejects NaN and infinite values
		return append(dst, "null"...)
	}
	return strconv.AppendFloat(dst, f, 'g', -1, 64)
}
