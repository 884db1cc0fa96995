package group

import (
	"fmt"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// loadDoc is the JSON summary of a group's load reports.
type loadDoc struct {
	MembersNeeded float64            `json:"members_needed"`
	TooHot        map[string][]int32 `json:"too_hot"`
	Advice        string             `json:"advice,omitempty"`
}

func loadDocument(l *live.Load) *loadDoc {
	if l == nil {
		return nil
	}
	d := &loadDoc{MembersNeeded: l.MembersNeeded, TooHot: partitionlist.ToMap(strategy.ByTopic(l.TooHot))}
	if len(l.TooHot) > 0 {
		d.Advice = workload.HotAdvice
	}
	return d
}

// utilisation returns a member's utilisation, or nil if it has no load report.
func utilisation(g *live.Group, member int) *float64 {
	if g.Load != nil {
		if n, ok := g.Load.Utilisation[g.Members[member].ID]; ok {
			return &n
		}
	}
	return nil
}

// share returns the fraction of its owner's capacity that a partition uses. It
// returns nil if the partition or its owner has no load report.
func share(g *live.Group, topic string, partition int) *float64 {
	if g.Load != nil {
		if n, ok := g.Load.Shares[strategy.TopicPartition{Topic: topic, Partition: int32(partition)}]; ok {
			return &n
		}
	}
	return nil
}

func percent(n *float64) output.Cell {
	if n == nil {
		return output.Unknown()
	}
	return output.Utilisation(*n)
}

// appendLoad says how many members the group needs, and which partitions no
// member can keep up with.
func (r *report) appendLoad(dst []byte) []byte {
	l := r.group.Load
	if l == nil {
		return dst
	}
	dst = r.term.Line(dst, output.Plain, output.MembersNeeded(l.MembersNeeded, len(r.group.Members)))
	if len(l.TooHot) > 0 {
		dst = r.term.Line(dst, output.Bad, output.TooHot(strategy.ByTopic(l.TooHot), r.full || r.wide))
	}
	return dst
}

// appendReportGroups appends an explanatory note if any listed group exists
// only to store load reports.
func appendReportGroups(dst []byte, groups []live.Summary, p output.Terminal) []byte {
	for i := range groups {
		if live.ReportsOf(groups[i].Name, groups[i].Members) != "" {
			text := fmt.Sprintf("A group NAME%s stores the load reports of group NAME, and has no members.",
				workload.GroupSuffix)
			return p.Line(append(dst, '\n'), output.Plain, text)
		}
	}
	return dst
}
