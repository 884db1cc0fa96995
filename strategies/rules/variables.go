package rules

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"sync"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategy"
)

// memberVariables holds the fields that a rule can read from "member". The doc
// tags appear in docs/reference/rules.md.
type memberVariables struct {
	ID       string            `expr:"id" doc:"Member ID. It changes at every restart, even for a static member."`
	Instance string            `expr:"instance" doc:"Instance ID of a static member, otherwise empty."`
	Host     string            `expr:"host" doc:"Value of the host label, or empty."`
	Rack     string            `expr:"rack" doc:"The member's rack, or empty."`
	Labels   map[string]string `expr:"labels" doc:"The member's labels."`
	Capacity float64           `expr:"capacity" doc:"Configured capacity: 1 by default, 0 while draining."`
	Topics   []string          `expr:"topics" doc:"Subscribed topics."`

	Uptime  float64            `expr:"uptime" doc:"Seconds since the member started, or 0 if unknown."`
	Signals map[string]float64 `expr:"signals" doc:"The application's signals for the member."`
}

// partitionVariables holds the fields that a rule can read from "partition".
type partitionVariables struct {
	Topic  string   `expr:"topic" doc:"Topic name."`
	Number int      `expr:"number" doc:"Partition number, from 0."`
	Count  int      `expr:"count" doc:"Number of partitions in the topic."`
	Racks  []string `expr:"racks" doc:"Racks of the replicas, or empty if unknown."`
	Weight float64  `expr:"weight" doc:"Supplied weight, such as bytes per second, or 1 if unknown."`

	LeaderRack string             `expr:"leader_rack" doc:"Rack of the leader broker, or empty if unknown."`
	Lag        float64            `expr:"lag" doc:"Records after the committed offset. If lag is not measured, the supplied weight stands in. Without either, it is a missing signal in weight, spread and the constraints, and 1 elsewhere."`
	Rate       float64            `expr:"rate" doc:"Records produced per second, or 0 if unknown."`
	Active     bool               `expr:"active" doc:"False if the application's active signal is 0, meaning nothing to read."`
	Signals    map[string]float64 `expr:"signals" doc:"All signals for the partition, including lag and rate."`
}

// groupVariables holds the fields that a rule can read from "group".
type groupVariables struct {
	Name       string `expr:"name" doc:"Group name."`
	Members    int    `expr:"members" doc:"Number of members."`
	Partitions int    `expr:"partitions" doc:"Total number of partitions in the group's topics."`

	Uptime float64 `expr:"uptime" doc:"Longest uptime of any member."`

	Draining    int                 `expr:"draining" doc:"Number of draining members."`
	MembersWith map[string][]string `expr:"members_with" doc:"IDs of the non-draining members with each label, keyed by \"name=value\"."`

	Racks []string `expr:"racks" doc:"Racks of the non-draining members, sorted, each once."`
	Hosts []string `expr:"hosts" doc:"Hosts of the non-draining members, sorted, each once."`
}

// base holds the state that is common to the expression environments of all
// rules.
type base struct {
	expression.Env
	reports *reports
	topic   *strategy.Topic // that of the variable partition
}

func (b *base) reporting() *reports { return b.reports }

// These environments define which variables each kind of rule may read.
type (
	onMember struct {
		base
		Member *memberVariables `expr:"member"`
		Group  *groupVariables  `expr:"group"`
	}
	onPartition struct {
		base
		Partition *partitionVariables `expr:"partition"`
		Group     *groupVariables     `expr:"group"`
	}
	onPair struct {
		base
		Member    *memberVariables    `expr:"member"`
		Partition *partitionVariables `expr:"partition"`
		Group     *groupVariables     `expr:"group"`
	}
)

// hostLabel is the label from which the variable member.host gets its value.
const hostLabel = "host"

func (v *memberVariables) set(member *strategy.Member) {
	*v = memberVariables{
		ID:       member.ID,
		Instance: member.InstanceID,
		Host:     member.Labels[hostLabel],
		Rack:     member.Rack,
		Labels:   member.Labels,
		Capacity: float64(member.Share()),
		Topics:   member.Topics,
		Uptime:   member.Uptime.Seconds(),
		Signals:  member.Signals,
	}
}

// set fills in a partition's variables. It builds the map Signals only if
// signals is true.
func (v *partitionVariables) set(topic *strategy.Topic, number int32, signals bool) {
	reused := v.Signals // the map can be reused, because no rule returns a map
	*v = partitionVariables{
		Topic:      topic.Name,
		Number:     int(number),
		Count:      int(topic.Partitions),
		Racks:      entryOr(topic.Racks, number, nil),
		Weight:     entryOr(topic.Weights, number, 1),
		LeaderRack: entryOr(topic.LeaderRacks, number, ""),
		Rate:       entryOr(topic.Signals[strategy.SignalRate], number, 0),
		Active:     entryOr(topic.Signals[strategy.SignalActive], number, 1) != 0,
	}
	v.Lag = entryOr(topic.Signals[strategy.SignalLag], number, v.Weight)
	if !signals {
		return
	}

	v.Signals = reused
	if reused == nil {
		v.Signals = make(map[string]float64, len(topic.Signals))
	}
	clear(v.Signals)
	for name, list := range topic.Signals {
		v.Signals[name] = entryOr(list, number, 0)
	}
}

// entryOr returns a partition's entry in the list, or the given default if the
// list is empty.
func entryOr[T any](list []T, number int32, otherwise T) T {
	if int(number) < len(list) {
		return list[number]
	}
	return otherwise
}

// groupLists are the variables that leave draining members out.
var groupLists = []string{"group.members_with", "group.racks", "group.hosts"}

// set fills in the group's variables. It builds only the lists that a rule
// reads. They have the draining members if withDraining is true, or if all
// members drain: a rule must not fail on empty lists while the last one stops.
func (v *groupVariables) set(group *strategy.Group, withDraining bool, rules ...*expression.Program) {
	*v = groupVariables{Name: group.Name, Members: len(group.Members)}
	for i := range group.Topics {
		v.Partitions += int(group.Topics[i].Partitions)
	}
	for i := range group.Members {
		v.Uptime = max(v.Uptime, group.Members[i].Uptime.Seconds())
		if group.Members[i].Draining {
			v.Draining++
		}
	}

	reads := func(path string) bool {
		return slices.ContainsFunc(rules, func(p *expression.Program) bool { return p != nil && p.LooksAt(path) })
	}
	if !slices.ContainsFunc(groupLists, reads) {
		return
	}

	listed := group.Members
	if v.Draining > 0 && v.Draining < v.Members && !withDraining {
		listed = slices.DeleteFunc(slices.Clone(listed), func(m strategy.Member) bool { return m.Draining })
	}
	if reads("group.racks") {
		v.Racks = distinct(listed, func(m *strategy.Member) string { return m.Rack })
	}
	if reads("group.hosts") {
		v.Hosts = distinct(listed, func(m *strategy.Member) string { return m.Labels[hostLabel] })
	}
	if reads("group.members_with") {
		v.MembersWith = byLabel(listed)
	}
}

// distinct returns the sorted values of the members, without "".
func distinct(members []strategy.Member, valueOf func(*strategy.Member) string) (values []string) {
	for i := range members {
		if value := valueOf(&members[i]); value != "" {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// byLabel returns the members' IDs for each "name=value".
func byLabel(members []strategy.Member) map[string][]string {
	ids := map[string][]string{}
	for i := range members {
		for name, value := range members[i].Labels {
			label := name + "=" + value
			ids[label] = append(ids[label], members[i].ID)
		}
	}
	return ids
}

// reports logs each kind of warning once.
type reports struct {
	rules  string
	mu     sync.Mutex
	logger *slog.Logger // nil means slog.Default()
	logged map[string]bool
}

// maxKinds limits the number of distinct warnings, because a rule can compute
// any number of label names.
const maxKinds = 100

func (r *reports) logTo(logger *slog.Logger) {
	r.mu.Lock()
	r.logger = logger
	r.mu.Unlock()
}

// once logs a warning, unless one of that kind was logged before or maxKinds is
// reached. It does nothing on a nil receiver.
func (r *reports) once(kind, message string, attrs ...slog.Attr) {
	if r == nil {
		return
	}

	r.mu.Lock()
	skip := r.logged[kind] || len(r.logged) >= maxKinds
	if !skip {
		r.logged[kind] = true
	}
	logger := cmp.Or(r.logger, slog.Default())
	r.mu.Unlock()
	if skip {
		return
	}

	attrs = append([]slog.Attr{slog.String("rules", r.rules)}, attrs...)
	logger.LogAttrs(context.Background(), slog.LevelWarn, message, attrs...)
}

// number implements the rule function number(), which reads a label or signal
// as a number. If the value is missing or not numeric, the function logs a
// warning and returns the default.
var number = expression.Function{
	Name:  "number",
	Usage: "number(labels or signals, name, otherwise)",
	Entry: true,
	Types: []any{
		(func(map[string]string, string, float64) float64)(nil), (func(map[string]string, string, int) float64)(nil),
		(func(map[string]float64, string, float64) float64)(nil), (func(map[string]float64, string, int) float64)(nil),
	},
	Call: func(env any, arguments ...any) (any, error) {
		name, named := arguments[1].(string)
		otherwise, ok := arguments[2].(float64)
		if n, whole := arguments[2].(int); whole {
			otherwise = float64(n)
			ok = true
		}
		if !named || !ok {
			return nil, fmt.Errorf("number takes text as the name and a number as the default, not %.64v and %.64v",
				arguments[1], arguments[2])
		}

		// If the environment has nowhere to warn, the nil value logs nothing.
		var warner *reports
		if host, ok := env.(interface{ reporting() *reports }); ok {
			warner = host.reporting()
		}

		if signals, ok := arguments[0].(map[string]float64); ok {
			return warner.signal(signals, name, otherwise), nil
		}
		labels, _ := arguments[0].(map[string]string)
		return warner.label(labels, name, otherwise), nil
	},
}

// signal returns a signal's value. If it is missing, signal warns once and
// returns the default.
func (r *reports) signal(signals map[string]float64, name string, otherwise float64) float64 {
	value, ok := signals[name]
	if !ok {
		r.once("signal "+name+" missing", "a signal that a rule reads is missing; using the default",
			slog.String("signal", name), slog.Float64("taken", otherwise))
		return otherwise
	}
	return value
}

// label returns a label's value as a finite number. If it is missing or no such
// number, label warns once and returns the default.
func (r *reports) label(labels map[string]string, name string, otherwise float64) float64 {
	text, ok := labels[name]
	if !ok {
		r.once("label "+name+" missing", "a label that a rule reads as a number is missing; using the default",
			slog.String("label", name), slog.Float64("taken", otherwise))
		return otherwise
	}

	value, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(value) || math.IsInf(value, 0) {
		r.once("label "+name+" bad", "a label that a rule reads as a number is not numeric; using the default",
			slog.String("label", name), slog.String("value", fmt.Sprintf("%.64s", text)),
			slog.Float64("taken", otherwise))
		return otherwise
	}
	return value
}
