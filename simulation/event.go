package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// An Event is something that happens to a group: [Join], [Leave], [Deploy],
// [Restart], [Grow], [Create], [Delete], [Set], [Measure], [Relocate] or
// [Change].
//
// Events select members by id or by glob pattern. In a pattern, * matches any
// characters, ? matches one character, and [abc] or [a-z] matches one from a
// set. A pattern that matches no id selects the members on the hosts that it
// matches; see [Scenario.Hosts]. One that matches neither is an error.
type Event interface {
	// String describes the event in one line, such as "join billing-3".
	String() string

	// changes returns the event's steps, given the group's state before the
	// event.
	changes(s *state) ([]change, error)
}

// Join adds members to the group in one step.
type Join struct {
	// Members lists the new members. As in [Scenario], a member with nil Topics
	// subscribes to all topics. Members may join with ownership claims.
	Members []strategy.Member
	// Count is the number of members to add if Members is empty. [NewMembers]
	// generates their ids.
	Count int
	// Like, if not nil, gives the members that Count adds their rack, topics,
	// capacity, labels, uptime and signals.
	Like *strategy.Member
	// Hosts lists the hosts of the new members, which take them in turn. So a
	// single name adds one pod. A member that gets "" has no host.
	Hosts []string
}

// Leave permanently removes all matching members in one step.
type Leave struct{ Members []string }

// Deploy replaces all matching members in batches of pods, in natural id order
// (billing-2 before billing-10). A pod is the matching members on one host, or
// a single member without a host. Each leave and each join of a pod is a
// separate step, and a replacement stays on its predecessor's host.
//
// In each batch, Surge replacements join first. Then Surge + MaxUnavailable
// pods leave, and the remaining replacements join. A pod with a static member
// never surges, because two members cannot share an instance id. Static members
// restart in place, and cause no rebalance.
type Deploy struct {
	Members        []string
	Surge          int
	MaxUnavailable int // defaults to 1 if Surge is 0
}

// Restart stops and restarts all matching members in one step. Static members
// keep their id and partitions. Dynamic members come back with a new id, no
// partitions and no uptime.
type Restart struct{ Members []string }

// Grow adds partitions to topics. Racks, weights and signals are extended by
// repeating their existing pattern.
type Grow struct {
	Topics map[string]int32 // maps a topic to its new partition count
	By     map[string]int32 // maps another topic to the number of partitions to add
}

// Create adds topics.
type Create struct{ Topics []strategy.Topic }

// Delete removes topics. Members stay subscribed to them, in case they are
// created again.
type Delete struct{ Topics []string }

// Set changes the metadata of all matching members and triggers a rebalance.
type Set struct {
	Members  []string
	Capacity *int32            // the new capacity; 0 drains the member, and nil means unchanged
	Rack     *string           // the new rack; nil means unchanged
	Topics   []string          // the new subscription, which may be empty; nil means unchanged
	Labels   map[string]string // merged into the existing labels

	Uptime  *time.Duration     // the new uptime; nil means unchanged
	Signals map[string]float64 // merged into the existing signals
}

func (e Join) String() string {
	if len(e.Members) == 0 {
		return fmt.Sprintf("join %d", e.Count)
	}
	return "join " + enumerate(ids(e.Members))
}

func (e Leave) String() string   { return "leave " + enumerate(e.Members) }
func (e Deploy) String() string  { return "deploy " + enumerate(e.Members) }
func (e Restart) String() string { return "restart " + enumerate(e.Members) }

func (e Grow) String() string {
	var list []string
	for _, topic := range slices.Sorted(maps.Keys(e.Topics)) {
		list = append(list, fmt.Sprintf("%s to %d", topic, e.Topics[topic]))
	}
	for _, topic := range slices.Sorted(maps.Keys(e.By)) {
		list = append(list, fmt.Sprintf("%s by %d", topic, e.By[topic]))
	}
	return "grow " + enumerate(list)
}

func (e Create) String() string {
	var list []string
	for i := range e.Topics {
		list = append(list, fmt.Sprintf("%s with %d", e.Topics[i].Name, e.Topics[i].Partitions))
	}
	return "create " + enumerate(list)
}

func (e Delete) String() string { return "delete " + enumerate(e.Topics) }

func (e Set) String() string {
	var list []string
	if e.Capacity != nil {
		list = append(list, fmt.Sprintf("capacity %d", *e.Capacity))
	}
	if e.Rack != nil {
		list = append(list, fmt.Sprintf("rack %q", *e.Rack))
	}
	if e.Topics != nil {
		list = append(list, "topics "+cmp.Or(enumerate(e.Topics), "none"))
	}
	for _, key := range slices.Sorted(maps.Keys(e.Labels)) {
		list = append(list, fmt.Sprintf("%s=%s", key, e.Labels[key]))
	}
	if e.Uptime != nil {
		list = append(list, fmt.Sprintf("uptime %v", *e.Uptime))
	}
	for _, name := range slices.Sorted(maps.Keys(e.Signals)) {
		list = append(list, fmt.Sprintf("signal %s %v", name, e.Signals[name]))
	}

	return fmt.Sprintf("set %s: %s", enumerate(e.Members), strings.Join(list, ", "))
}

func ids(members []strategy.Member) []string {
	list := make([]string, len(members))
	for i := range members {
		list[i] = members[i].ID
	}
	return list
}
