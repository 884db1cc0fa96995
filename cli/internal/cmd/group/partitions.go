package group

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// large says whether there are too many partitions to list them all.
func (r *report) large() bool { return !r.full && r.group.Partitions() > maxRows }

// partitionGrid lists all partitions, ordered by topic and partition number.
func (r *report) partitionGrid() *output.Grid {
	grid := &output.Grid{Columns: []output.Column{
		{Title: "TOPIC"}, {Title: "PARTITION", Right: true}, {Title: "CURRENT-OFFSET", Right: true},
		{Title: "LOG-END-OFFSET", Right: true}, {Title: "LAG", Right: true}, {Title: "CONSUMER-ID"},
	}}
	grid.Legend = legend

	racks := r.wide && slices.ContainsFunc(r.group.Topics, func(t live.Topic) bool { return t.Racks != nil })
	if r.group.Load != nil {
		grid.Columns = append(grid.Columns, output.Column{Title: "SHARE", Right: true})
	}
	if racks {
		grid.Columns = append(grid.Columns, output.Column{Title: "RACKS"})
	}

	for i := range r.group.Topics {
		topic := &r.group.Topics[i]
		for p := range topic.Owner {
			row := []output.Cell{
				{Text: output.Clean(topic.Name)}, {Text: strconv.Itoa(p)}, offset(topic.Committed[p]),
				offset(topic.End[p]), offset(topic.Lag(p)), r.owner(topic, p),
			}
			if r.group.Load != nil {
				row = append(row, percent(share(r.group, topic.Name, p)))
			}
			if racks {
				replicas := ""
				if topic.Racks != nil {
					replicas = strings.Join(topic.Racks[p], ",")
				}
				row = append(row, output.Optional(replicas))
			}
			grid.Row(row...)
		}
	}
	return grid
}

func (r *report) owner(t *live.Topic, partition int) output.Cell {
	if o := t.Owner[partition]; o >= 0 {
		return output.Cell{Text: r.names.Show(r.group.Members[o].ID)}
	}
	if t.Subscribed && !t.Gone {
		return output.Cell{Text: "NOBODY", Style: output.Bad}
	}
	return output.Unknown()
}

// topicGrid lists the topics of a large group. If there are many, it lists
// those with the most lag.
func (r *report) topicGrid() *output.Grid {
	grid := &output.Grid{Columns: []output.Column{
		{Title: "TOPIC"}, {Title: "#PARTITIONS", Right: true}, {Title: "OWNED", Right: true},
		{Title: "LAG", Right: true}, {Title: "MOST-BEHIND"},
	}}
	grid.Legend = legend

	shown := make([]*live.Topic, len(r.group.Topics))
	for i := range shown {
		shown[i] = &r.group.Topics[i]
	}
	footer := "--full shows each partition"
	if len(shown) > maxRows {
		slices.SortStableFunc(shown, func(a, b *live.Topic) int { return cmp.Compare(b.TotalLag(), a.TotalLag()) })
		footer = fmt.Sprintf("... and %s with no higher lag; --full shows each partition",
			words.Count(len(shown)-truncatedRows, "more topic"))
		shown = shown[:truncatedRows]
	}

	for _, topic := range shown {
		owned := 0
		mostBehind := -1
		for p, owner := range topic.Owner {
			if owner >= 0 {
				owned++
			}
			if lag := topic.Lag(p); lag > 0 && (mostBehind < 0 || lag > topic.Lag(mostBehind)) {
				mostBehind = p
			}
		}

		behind := output.Unknown()
		if mostBehind >= 0 {
			behind = output.Cell{Text: fmt.Sprintf("%d: %d", mostBehind, topic.Lag(mostBehind))}
		}
		count := output.Cell{Text: strconv.Itoa(owned)}
		if owned < len(topic.Owner) && topic.Subscribed {
			count.Style = output.Bad
		}
		grid.Row(output.Cell{Text: output.Clean(topic.Name)}, output.Cell{Text: strconv.Itoa(len(topic.Owner))},
			count, output.Cell{Text: strconv.FormatInt(topic.TotalLag(), 10)}, behind)
	}
	grid.Heading(footer)
	return grid
}

// legend explains the columns of a group's tables, except for the columns that
// kafka-consumer-groups also prints.
var legend = output.Legend{
	"CAPACITY":    "the member's share of the load, relative to other members",
	"UTILISATION": "measured work that arrives, as a share of what the member can do",
	"SHARE":       "the partition's measured work, as a share of what its member can do",
	"RACKS":       "racks of the partition's replicas",
	"OWNED":       "partitions that have an owner",
	"MOST-BEHIND": "the partition with the highest lag, and that lag",
}
