package rules

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategy"
)

// eachClass groups a topic's partitions by the values that the rule reads, and
// calls visit once per set; see [classes]. Before each call, it sets the
// partition variables from the set's first partition.
func (r *run) eachClass(rule *expression.Program, topicIndex int, visit func(class []int32) error) error {
	topic := &r.table.Group.Topics[topicIndex]
	base := int32(r.table.Base(topicIndex))
	signals := rule.LooksAt("partition.signals")
	for _, class := range classes(rule, topic) {
		r.setPartition(topic, class[0], signals)

		// The callers need the table's numbers, which run across all topics.
		for i := range class {
			class[i] += base
		}
		if err := visit(class); err != nil {
			return err
		}
	}
	return nil
}

// expectPairs tells the evaluator how often a rule is about to run: once for
// each class of partitions and each kind of subscriber.
func (r *run) expectPairs(rule *expression.Program, kindOf []int32) {
	r.evaluator.Expect(func() (evaluations int64) {
		for topic := range r.table.Group.Topics {
			kinds := map[int32]bool{}
			for _, member := range r.table.Subscribers(topic) {
				kinds[kindOf[member]] = true
			}
			evaluations += int64(len(kinds)) * int64(len(classes(rule, &r.table.Group.Topics[topic])))
		}
		return evaluations
	})
}

// expectClasses is like expectPairs, for a rule that reads no member.
func (r *run) expectClasses(rule *expression.Program) {
	r.expectPairs(rule, make([]int32, len(r.table.Group.Members)))
}

// expectEach tells the evaluator that a rule is about to run n times.
func (r *run) expectEach(n int) { r.evaluator.Expect(func() int64 { return int64(n) }) }

// classes divides a topic's partitions into sets, called classes. Within a
// class, all values that the rule reads are equal, so the rule is evaluated
// only once. Classes are ordered by their first partition.
func classes(rule *expression.Program, topic *strategy.Topic) [][]int32 {
	all := make([]int32, topic.Partitions)
	for i := range all {
		all[i] = int32(i)
	}
	if len(all) == 0 {
		return nil
	}

	// Find out what the rule reads that can differ within the topic.
	racks := len(topic.Racks) > 0 && rule.LooksAt("partition.racks")
	leaders := len(topic.LeaderRacks) > 0 && rule.LooksAt("partition.leader_rack")
	numbers := measured(rule, topic)
	switch {
	case rule.LooksAt("partition.number"):
		list := make([][]int32, len(all))
		for i := range all {
			list[i] = all[i : i+1 : i+1]
		}
		return list
	case !racks && !leaders && len(numbers) == 0:
		return [][]int32{all}
	}

	// Join those values into a key. A zero byte ends each rack's name.
	classOf := map[string]int{}
	var key []byte
	var list [][]int32
	for _, partition := range all {
		key = key[:0]
		for _, values := range numbers {
			key = binary.NativeEndian.AppendUint64(key, math.Float64bits(values[partition]))
		}
		if leaders {
			key = append(key, topic.LeaderRacks[partition]...)
			key = append(key, 0)
		}
		if racks {
			for _, rack := range topic.Racks[partition] {
				key = append(key, rack...)
				key = append(key, 0)
			}
		}

		class, known := classOf[string(key)]
		if !known {
			class = len(list)
			classOf[string(key)] = class
			list = append(list, nil)
		}
		list[class] = append(list[class], partition)
	}
	return list
}

// measured returns the topic's per-partition weights and signals that the rule
// reads.
func measured(rule *expression.Program, topic *strategy.Topic) (numbers [][]float64) {
	add := func(list []float64) {
		if len(list) > 0 {
			numbers = append(numbers, list)
		}
	}

	// Where the lag is not measured, partition.lag reads the weight.
	lag := topic.Signals[strategy.SignalLag]
	weights := rule.LooksAt("partition.weight")
	if rule.LooksAt("partition.lag") {
		add(lag)
		weights = weights || len(lag) == 0
	}
	if weights {
		add(topic.Weights)
	}

	if rule.LooksAt("partition.rate") {
		add(topic.Signals[strategy.SignalRate])
	}
	if rule.LooksAt("partition.active") {
		// The rule sees only whether the signal is zero.
		list := slices.Clone(topic.Signals[strategy.SignalActive])
		for i, x := range list {
			if x != 0 {
				list[i] = 1
			}
		}
		add(list)
	}

	for _, name := range slices.Sorted(maps.Keys(topic.Signals)) {
		if rule.LooksAt("partition.signals." + name) {
			add(topic.Signals[name])
		}
	}
	return numbers
}

// kinds groups the members, and returns each member's group number. Two members
// get the same number if the rule reads the same values from both.
func (r *run) kinds(rule *expression.Program) (kindOf []int32, count int) {
	members := r.table.Group.Members
	kindOf = make([]int32, len(members))
	if !rule.LooksAt("member") {
		return kindOf, 1
	}
	if rule.LooksAt("member.id") || rule.LooksAt("member.instance") {
		for m := range kindOf {
			kindOf[m] = int32(m)
		}
		return kindOf, len(kindOf)
	}

	kindByKey := map[string]int32{}
	var key strings.Builder
	for m := range members {
		key.Reset()
		r.describe(&key, rule, &members[m])
		kind, known := kindByKey[key.String()]
		if !known {
			kind = int32(len(kindByKey))
			kindByKey[key.String()] = kind
		}
		kindOf[m] = kind
	}
	return kindOf, len(kindByKey)
}

// describe writes the values that the rule reads from a member, for use as a
// map key.
func (r *run) describe(key *strings.Builder, rule *expression.Program, member *strategy.Member) {
	if rule.LooksAt("member.rack") {
		fmt.Fprintf(key, "%q", member.Rack)
	}
	if rule.LooksAt("member.capacity") {
		fmt.Fprintf(key, "%d;", member.Share())
	}
	if rule.LooksAt("member.topics") {
		fmt.Fprintf(key, "%q", member.Topics)
	}

	if rule.LooksAt("member.labels") {
		names := make([]string, 0, len(member.Labels))
		for name := range member.Labels {
			if rule.LooksAt("member.labels." + name) {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		for _, name := range names {
			fmt.Fprintf(key, "%q:%q", name, member.Labels[name])
		}
	}

	if rule.LooksAt("member.uptime") {
		fmt.Fprintf(key, "%d;", member.Uptime)
	}
	if rule.LooksAt("member.signals") {
		for _, name := range slices.Sorted(maps.Keys(member.Signals)) {
			if rule.LooksAt("member.signals." + name) {
				fmt.Fprintf(key, "%q=%v;", name, member.Signals[name])
			}
		}
	}
	if host, ok := member.Labels[hostLabel]; ok && rule.LooksAt("member.host") {
		fmt.Fprintf(key, "%q", host)
	}
}
