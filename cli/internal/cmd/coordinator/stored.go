package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// stored formats a group's stored records.
func (r *report) stored(dst []byte, name string, c *contents) []byte {
	g := c.digest.Group(name)
	log := fmt.Sprintf("%s of %s-%d, from offset %d to %d", words.Count(c.Records, "record"), grouplog.Topic, c.Partition, c.Start, c.End)
	if g.Empty() {
		return r.term.Line(dst, output.Bold, fmt.Sprintf("%s has none of the %s: the group never existed, or it was "+
			"deleted and compacted away", output.Clean(name), log))
	}
	dst = r.term.Line(dst, output.Bold, fmt.Sprintf("%s has %d of the %s: %s", output.Clean(name), total(g.Records), log, kinds(g.Records)))
	switch h := g.State; {
	// Converting a group to KIP-848 deletes its classic metadata record.
	case g.Records[grouplog.ConsumerGroup] > 0 && (h == nil || h.Record.Deleted):
		dst = r.term.Line(dst, output.Plain, "The group uses the consumer protocol; the history command shows its members "+
			"and their target assignments.")
	case h != nil:
		dst = r.term.Line(dst, output.Plain, state(h))
		if h.Record.State != nil && len(h.Record.State.Members) > 0 {
			dst = r.members(h.Record.State).Append(append(dst, '\n'), r.term)
		}
	}
	if len(g.Commits) > 0 {
		dst = r.offsets(g).Append(append(dst, '\n'), r.term)
	}
	return dst
}

func total(records map[grouplog.Kind]int) int {
	sum := 0
	for _, n := range records {
		sum += n
	}
	return sum
}

// kinds formats the record counts by kind.
func kinds(records map[grouplog.Kind]int) string {
	var words []string
	for _, k := range slices.Sorted(maps.Keys(records)) {
		words = append(words, fmt.Sprintf("%d %s", records[k], k))
	}
	return strings.Join(words, ", ")
}

// state summarizes a classic group's latest record.
func state(h *stored.Held) string {
	s := h.Record.State
	if s == nil {
		return fmt.Sprintf("The group was deleted at %s, by the record at offset %d.", stamp(h.Time), h.Offset)
	}
	text := fmt.Sprintf("Generation %d, %s", s.Generation, words.Count(len(s.Members), "member"))
	if s.Protocol != "" {
		text += ", assigned by " + output.Clean(s.Protocol)
	}
	if s.Leader != "" {
		text += ", led by " + output.Clean(s.Leader)
	}
	if !s.Since.IsZero() {
		text += ", since " + stamp(s.Since)
	}
	return text + fmt.Sprintf(" (record at offset %d).", h.Offset)
}

// members lists a classic group's members by name.
func (r *report) members(s *grouplog.GroupValue) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "CONSUMER-ID"}, {Title: "HOST"}, {Title: "SESSION", Right: true}, {Title: "ASSIGNMENT", Fold: true}}}
	g.Legend = storedLegend
	list := slices.Clone(s.Members)
	slices.SortFunc(list, func(a, b grouplog.GroupMember) int { return words.CompareNatural(a.ID, b.ID) })
	names := output.FullNames()
	if !r.wide {
		all := make([]string, len(list))
		for i := range list {
			all[i] = list[i].ID
		}
		names = output.CompactNames(all, r.term.Width)
	}
	for i := range list {
		m := &list[i]
		given, err := assigned(s, m)
		cell := output.Optional(output.Partitions("", given))
		if err != nil {
			cell = output.Cell{Text: output.Clean(err.Error()), Style: output.Bad}
		}
		g.Row(output.Cell{Text: names.Show(m.ID)}, output.Optional(m.Host), output.Cell{Text: m.SessionTimeout.String()}, cell)
	}
	return g
}

// assigned decodes a member's assignment, if the protocol type is "consumer".
func assigned(s *grouplog.GroupValue, m *grouplog.GroupMember) ([]strategy.TopicPartitions, error) {
	if s.ProtocolType != "consumer" {
		return nil, nil
	}
	a, err := protocol.DecodeAssignment(m.Assignment)
	if err != nil {
		return nil, err
	}
	list := slices.Clone(a.Partitions)
	for i := range list {
		list[i].Partitions = slices.Sorted(slices.Values(list[i].Partitions))
	}
	slices.SortFunc(list, func(a, b strategy.TopicPartitions) int { return cmp.Compare(a.Topic, b.Topic) })
	return list, nil
}

// offsets lists the newest record of each partition.
func (r *report) offsets(group *stored.Group) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "TOPIC"}, {Title: "PARTITION", Right: true}, {Title: "OFFSET", Right: true}, {Title: "EPOCH", Right: true},
		{Title: "COMMITTED"}, {Title: "RECORD", Right: true}, {Title: "WRITES", Right: true}, {Title: "METADATA"}}}
	g.Legend = storedLegend
	for _, h := range group.Offsets() {
		row := []output.Cell{{Text: output.Clean(h.Record.At.Topic)}, {Text: strconv.Itoa(int(h.Record.At.Partition))},
			{Text: "deleted", Style: output.Faint}, output.Unknown(), {Text: stamp(h.Time)}, {Text: strconv.FormatInt(h.Offset, 10)}, {Text: strconv.Itoa(h.Writes)}, {}}
		if c := h.Record.Commit; c != nil {
			row[2] = output.Cell{Text: strconv.FormatInt(c.Offset, 10)}
			if c.LeaderEpoch >= 0 {
				row[3] = output.Cell{Text: strconv.Itoa(int(c.LeaderEpoch))}
			}
			row[4] = output.Cell{Text: stamp(c.Time)}
			if c.Metadata != "" {
				row[7] = output.Cell{Text: output.Clean(c.Metadata)}
			}
		}
		g.Row(row...)
	}
	return g
}

// stamp formats a time with Kafka's millisecond precision.
func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// storedLegend explains the columns of the stored members and offsets.
var storedLegend = output.Legend{
	"SESSION": "session timeout",
	"EPOCH":   "leader epoch of the committed offset",
	"RECORD":  "offset of the commit's record in __consumer_offsets",
	"WRITES":  "commits for this partition that compaction has not yet removed",
}
