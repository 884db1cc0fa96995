package history

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/source/replay"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// ErrNotTraced means that a trace has no line about the group.
var ErrNotTraced = errors.New("the trace has no line about the group")

// ReadTrace reads a group's history from a trace. Snapshots come from the lines
// that group leaders wrote, and notes come from all lines. The file name is
// used only in errors, which are [*trace.Error], [*replay.SizeError] or
// [ErrNotTraced]. If the last line is truncated, ReadTrace returns the earlier
// data with [trace.ErrCut].
func ReadTrace(file string, in io.Reader, group string) ([]*Snapshot, []*Note, error) {
	var leaders replay.Generations
	var notes []*Note
	var cut error
	latest := map[int32]*Note{}
	others := map[string]bool{}
	for line, err := range trace.Read(file, in) {
		if errors.Is(err, trace.ErrCut) {
			cut = err
			break
		}
		if err != nil {
			return nil, nil, err
		}
		if line.Group != group {
			others[line.Group] = true
			continue
		}

		if line.Asked != nil && line.Answer != nil { // a snapshot needs the assignment
			if err := leaders.Add(file, line); err != nil {
				return nil, nil, err
			}
		}

		note := Note{
			Generation: line.Generation, Protocol: Classic, Time: line.Time, Reason: line.Reason,
			Assignor: line.Assignor, Leader: line.LeaderID, Count: -1, Held: true,
		}
		if line.Protocol == trace.ProtocolConsumer {
			note.Protocol = Consumer
		}

		// Every member writes a line for a generation. Keep one note for all of
		// them, preferably the leader's.
		switch known := latest[line.Generation]; {
		case known == nil || line.Time.Sub(known.Time).Abs() > time.Hour: // a recreated group reuses generations
			notes = append(notes, &note)
			latest[line.Generation] = &note
		case line.Leader:
			*known = note
		}
	}

	if len(notes) == 0 {
		hint := "it is empty"
		if len(others) > 0 {
			hint = "available groups: " + strings.Join(slices.Sorted(maps.Keys(others)), ", ")
		}
		return nil, nil, fmt.Errorf("%s: %w %q; %s", file, ErrNotTraced, group, hint)
	}

	var snapshots []*Snapshot
	lists := newSubscriptions()
	for _, r := range leaders.List() {
		snapshots = append(snapshots, traced(r, lists))
	}
	return snapshots, notes, cut
}

// traced converts a leader's trace line to a snapshot.
func traced(r *trace.Rebalance, lists *subscriptions) *Snapshot {
	s := &Snapshot{
		Generation: r.Generation, Time: r.Time, Offset: -1, Protocol: Classic,
		Assignor: r.Assignor, Leader: r.Asked.Leader,
	}
	s.Topics = r.Asked.Topics
	if s.Topics == nil {
		s.Topics = []strategy.Topic{}
	}
	for i := range r.Asked.Members {
		m := &r.Asked.Members[i]
		n := &Member{ID: m.ID, InstanceID: m.InstanceID, Rack: m.Rack, Topics: lists.sorted(m.Topics)}
		n.Deploy = r.Deploy[m.ID]
		n.Capacity = m.Capacity
		n.Draining = n.Deploy.IsDraining(m.Draining)
		n.Labels = m.Labels
		if m.Uptime > 0 {
			n.Started = r.Time.Add(-m.Uptime)
		}
		n.Assigned = normalise(r.Answer.Members[m.ID])
		s.Members = append(s.Members, n)
	}
	slices.SortFunc(s.Members, compareMembers)
	return s
}

// Join merges snapshots from several sources. If a generation is in more than
// one, the first source wins.
func Join(sources ...[]*Snapshot) []*Snapshot {
	var all []*Snapshot
	for _, source := range sources {
		known := map[int32][]*entry{}
		for _, s := range all {
			known[s.Generation] = append(known[s.Generation], &entry{snapshot: s})
		}
		added := slices.DeleteFunc(slices.Clone(source), func(s *Snapshot) bool {
			return nearest(known[s.Generation], s.Time) != nil
		})
		if len(all) == 0 || len(added) == 0 {
			all = append(all, added...)
			continue
		}
		all = append(all, added...)
		slices.SortStableFunc(all, func(a, b *Snapshot) int { return a.Time.Compare(b.Time) })
	}
	return all
}

// TraceLines passes the history to the callback as the lines of a trace. Each
// selected generation with known members and topics becomes one line, as the
// group leader would write it. A KIP-848 group has no leader, so the member
// field of its lines is empty.
func (h *History) TraceLines(each func(*trace.Rebalance) error) error {
	return h.Groups(func(g *Generation, asked *strategy.Group, given *strategy.Assignment) error {
		if len(asked.Topics) == 0 {
			return nil
		}
		r := &trace.Rebalance{
			Time: g.Time, Group: h.Group, Generation: g.Generation, Assignor: g.Assignor, Reason: g.Reason,
			Member: g.Leader, Leader: g.Leader != "", Asked: asked, Answer: given, Deploy: deploy.Roles{},
		}
		for _, m := range g.Members {
			r.Deploy.Add(m.ID, m.Deploy)
		}
		if g.Offset >= 0 {
			r.Source = trace.SourceRecords
		}
		if strings.HasPrefix(g.Assignor, "cooperative-") {
			r.Mode = "cooperative"
		}
		for i := range asked.Members {
			if m := &asked.Members[i]; r.Leader && m.ID == g.Leader {
				r.Instance, r.Assigned = m.InstanceID, given.Members[m.ID]
				r.Added = partitionlist.Difference(r.Assigned, m.Owned)
				r.Removed = partitionlist.Difference(m.Owned, r.Assigned)
			}
		}
		return each(r)
	})
}
