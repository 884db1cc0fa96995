package coordinator

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

func (o *options) print(a *findings) error {
	if o.format.Structured() {
		return output.PrintValue(o.io.Out, o.format, document(a))
	}
	r := &report{findings: a, term: o.io.TerminalFor(o.format), wide: o.format == output.Wide}
	_, err := o.io.Out.Write(r.append(nil))
	return err
}

// A report formats findings as text.
type report struct {
	*findings
	term output.Terminal
	wide bool
}

func (r *report) append(dst []byte) []byte {
	dst = r.table().Append(dst, r.term)
	for k := range r.counts[1:] {
		dst = r.change(append(dst, '\n'), k+1)
	}
	if len(r.remarks) > 0 {
		dst = append(dst, '\n')
	}
	for _, text := range r.remarks {
		dst = r.term.Line(dst, output.Changed, "remark: "+output.Clean(text))
	}
	for i := range r.groups {
		if c := r.contents(i); c != nil {
			dst = r.stored(append(dst, '\n'), r.groups[i], c)
		}
	}
	return dst
}

// table returns a table with a row for each group.
func (r *report) table() *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "GROUP"}, {Title: "HASH", Right: true}}}
	g.Legend = maps.Clone(legend)
	for _, n := range r.counts {
		title := "PARTITION"
		if len(r.counts) > 1 {
			title = fmt.Sprintf("OF %d", n)
			g.Legend[title] = "the group's partition if __consumer_offsets has that many"
		}
		g.Columns = append(g.Columns, output.Column{Title: title, Right: true})
	}
	online := r.cluster != nil && (len(r.cluster.Partitions) > 0 || r.cluster.Unknown != nil)
	if online {
		g.Columns = append(g.Columns, output.Column{Title: "LEADER", Right: true}, output.Column{Title: "REPLICAS"}, output.Column{Title: "IN-SYNC"},
			output.Column{Title: "COORDINATOR"}, output.Column{Title: "AGREES"})
	}
	for i, name := range r.groups {
		row := []output.Cell{{Text: output.Clean(name)}, {Text: strconv.Itoa(int(grouplog.Hash(name)))}}
		for k := range r.counts {
			row = append(row, r.place(i, k))
		}
		if online {
			row = append(row, r.brokers(i)...)
		}
		g.Row(row...)
	}
	return g
}

// place formats a group's __consumer_offsets partition. It highlights the
// number if it differs from the group's current partition.
func (r *report) place(i, count int) output.Cell {
	c := output.Cell{Text: strconv.Itoa(int(r.partition(i, count)))}
	if r.partition(i, count) != r.partition(i, 0) {
		c.Style = output.Changed
	}
	return c
}

// brokers returns the cells for the partition's brokers and the reported
// coordinator.
func (r *report) brokers(i int) []output.Cell {
	g := &r.cluster.Groups[i]
	row := []output.Cell{output.Unknown(), output.Unknown(), output.Unknown(), output.Unknown(), output.Unknown()}
	if at := r.cluster.Of(g.Group); at != nil {
		row[0] = output.Cell{Text: "none", Style: output.Bad}
		if at.Leader != nil {
			row[0] = output.Cell{Text: strconv.Itoa(int(at.Leader.ID))}
		}
		row[1], row[2] = output.Optional(ids(at.Replicas)), output.Optional(ids(at.InSync))
		if len(at.InSync) < len(at.Replicas) {
			row[2].Style = output.Changed
		}
	}
	if g.Broker != nil {
		row[3] = output.Cell{Text: address(g.Broker)}
	}
	if agrees, known := r.cluster.Agrees(i); known {
		row[4] = output.Cell{Text: "yes", Style: output.Good}
		if !agrees {
			row[4] = output.Cell{Text: "NO", Style: output.Bad}
		}
	}
	return row
}

// change describes how a different partition count would affect the groups.
func (r *report) change(dst []byte, count int) []byte {
	movers := r.movers(count)
	with := fmt.Sprintf("With %d partitions instead of %d, ", r.counts[count], r.counts[0])
	if len(movers) == 0 {
		return r.term.Line(dst, output.Plain, with+"all of these groups map to the same partitions as now.")
	}
	text := "the group would map to another partition."
	if len(r.groups) > 1 {
		text = fmt.Sprintf("%d of %d groups would map to another partition: %s.", len(movers), len(r.groups),
			named(movers))
	}
	text += " Committed offsets stay in the old partition, where the coordinator would not find them. Consumers " +
		"would restart according to auto.offset.reset."
	return r.term.Line(dst, output.Plain, with+text)
}

func named(names []string) string {
	list := make([]string, len(names))
	for i, name := range names {
		list[i] = output.Clean(name)
	}
	return strings.Join(list, ", ")
}

// address shows a broker as kafka-consumer-groups does.
func address(b *live.Broker) string { return fmt.Sprintf("%s (%d)", output.Clean(b.Addr), b.ID) }

func ids(list []int32) string {
	words := make([]string, len(list))
	for i, id := range list {
		words[i] = strconv.Itoa(int(id))
	}
	return strings.Join(words, ",")
}

// legend explains the columns of the table of groups.
var legend = output.Legend{
	"HASH":      "Java hash code of the group name",
	"PARTITION": "the group's partition of __consumer_offsets",
	"LEADER":    "broker IDs for that partition",
	"REPLICAS":  "broker IDs for that partition",
	"IN-SYNC":   "broker IDs for that partition",
	"AGREES":    "whether the coordinator that the cluster reports is that leader",
}
