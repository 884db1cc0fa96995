package wire

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// groupText formats every field of a group, for comparisons.
func groupText(g *strategy.Group) string {
	var b strings.Builder
	fmt.Fprintf(&b, "group %q generation %d leader %q\n", g.Name, g.Generation, g.Leader)

	for _, t := range g.Topics {
		fmt.Fprintf(&b, "topic %q partitions %d weights %v racks", t.Name, t.Partitions, t.Weights)
		for _, racks := range t.Racks {
			fmt.Fprintf(&b, " %q", racks)
		}
		fmt.Fprintf(&b, " leaders %q", t.LeaderRacks)
		for _, k := range slices.Sorted(maps.Keys(t.Signals)) {
			fmt.Fprintf(&b, " signal %q %v", k, t.Signals[k])
		}
		b.WriteByte('\n')
	}

	for _, m := range g.Members {
		fmt.Fprintf(&b, "member %q instance %q rack %q topics %q", m.ID, m.InstanceID, m.Rack, m.Topics)
		fmt.Fprintf(&b, " generation %d capacity %d draining %t", m.Generation, m.Capacity, m.Draining)
		fmt.Fprintf(&b, " data %x labels", m.UserData)
		for _, k := range slices.Sorted(maps.Keys(m.Labels)) {
			fmt.Fprintf(&b, " %q=%q", k, m.Labels[k])
		}
		fmt.Fprintf(&b, " up %d signals", m.Uptime)
		for _, k := range slices.Sorted(maps.Keys(m.Signals)) {
			fmt.Fprintf(&b, " %q=%v", k, m.Signals[k])
		}
		fmt.Fprintf(&b, " owned %s releasing %s expecting %s\n",
			partitionsText(m.Owned), partitionsText(m.Releasing), partitionsText(m.Expecting))
	}
	return b.String()
}

func partitionsText(list []strategy.TopicPartitions) string {
	var b strings.Builder
	for _, tp := range list {
		fmt.Fprintf(&b, "%q%v", tp.Topic, tp.Partitions)
	}
	return b.String()
}

// assignmentText formats an assignment, with unassigned partitions sorted.
func assignmentText(a *strategy.Assignment) string {
	var b strings.Builder
	for _, id := range slices.Sorted(maps.Keys(a.Members)) {
		fmt.Fprintf(&b, "%q: %s\n", id, partitionsText(a.Members[id]))
	}

	var lines []string
	for _, u := range a.Unassigned {
		line := fmt.Sprintf("%q-%d %s for %q, intended %t", u.Topic, u.Partition, u.Reason, u.For, u.Intended)
		if u.With != nil {
			line += fmt.Sprintf(" with %q-%d", u.With.Topic, u.With.Partition)
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	fmt.Fprintf(&b, "%s\nstopped %q\n", strings.Join(lines, "\n"), a.Stopped)

	for _, id := range slices.Sorted(maps.Keys(a.UserData)) {
		fmt.Fprintf(&b, "data for %q: %x\n", id, a.UserData[id])
	}
	return b.String()
}

// fataler is implemented by both *testing.T and *rapid.T.
type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// encodeGroup encodes a group as a request.
func encodeGroup(t fataler, g *strategy.Group) *pluginproto.AssignRequest {
	t.Helper()
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatalf("Tabulate = %v, want nil", err)
	}
	return AssignRequest(table)
}

// roundTripGroup returns a group after encoding and decoding.
func roundTripGroup(t fataler, g *strategy.Group) *strategy.Group {
	t.Helper()
	data, err := proto.Marshal(encodeGroup(t, g))
	if err != nil {
		t.Fatalf("Marshal of the request = %v, want nil", err)
	}

	r := &pluginproto.AssignRequest{}
	if err := proto.Unmarshal(data, r); err != nil {
		t.Fatalf("Unmarshal of the request = %v, want nil", err)
	}
	got, err := Group(r)
	if err != nil {
		t.Fatalf("Group = %v, want nil", err)
	}
	return got
}

// roundTripAssignment encodes an assignment and decodes it again.
func roundTripAssignment(
	t fataler, table *strategy.Table, g *strategy.Group, a *strategy.Assignment,
) strategy.Assignment {
	t.Helper()
	response, err := AssignResponse(g, a)
	if err != nil {
		t.Fatalf("AssignResponse = %v, want nil", err)
	}
	data, err := proto.Marshal(response)
	if err != nil {
		t.Fatalf("Marshal of the response = %v, want nil", err)
	}

	r := &pluginproto.AssignResponse{}
	if err := proto.Unmarshal(data, r); err != nil {
		t.Fatalf("Unmarshal of the response = %v, want nil", err)
	}
	got, err := Assignment(table, r)
	if err != nil {
		t.Fatalf("Assignment = %v, want nil", err)
	}
	return got
}
