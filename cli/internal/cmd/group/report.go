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
	"github.com/assignkit/assignkit/strategy"
)

// maxRows is the longest table that is shown whole without --full.
const maxRows = 40

// truncatedRows is how many rows of a longer table are shown.
const truncatedRows = 10

// A report formats a group as text: its state, warnings, members and
// partitions.
type report struct {
	group      *live.Group
	comparison *live.Balance
	lags       []int64        // lag of each member
	lag        int64          // total lag of all partitions
	unknownLag map[int32]bool // members with a partition whose lag is unknown
	names      *output.Names
	full       bool
	wide       bool
	term       output.Terminal
}

func newReport(g *live.Group, c *live.Balance, o *describeOptions) *report {
	r := &report{group: g, comparison: c, full: o.full, wide: o.format == output.Wide, term: o.io.TerminalFor(o.format),
		names: output.FullNames()}
	r.lags, r.lag = g.Lags()
	r.unknownLag = map[int32]bool{}
	for i := range g.Topics {
		for p, owner := range g.Topics[i].Owner {
			if t := &g.Topics[i]; t.Lag(p) == live.Unknown && t.End[p] != 0 {
				r.unknownLag[owner] = true
			}
		}
	}
	if !r.wide {
		ids := make([]string, len(g.Members))
		for i := range g.Members {
			ids[i] = g.Members[i].ID
		}
		r.names = output.ShortNames(ids, r.term.Width)
		if !r.fits() {
			r.names = output.CompactNames(ids, r.term.Width)
		}
	}
	return r
}

// fits reports whether the tables that name members are narrow enough.
func (r *report) fits() bool {
	owners := r.partitionGrid
	if r.large() {
		owners = r.topicGrid
	}
	return max(r.memberGrid().Width(), owners().Width()) <= r.term.Width
}

func (r *report) append(dst []byte) []byte {
	dst = r.stateGrid().Append(dst, r.term)
	dst = r.term.Line(append(dst, '\n'), output.Plain, r.summary())
	dst = r.appendWarnings(r.appendLoad(dst))
	dst = r.appendDeploy(dst)
	dst = r.appendLeader(dst)
	if len(r.group.Members) > 0 {
		dst = r.memberGrid().Append(append(dst, '\n'), r.term)
	}
	if len(r.group.Topics) > 0 && !hidesOwners(r.group) {
		dst = append(dst, '\n')
		if r.large() {
			dst = r.topicGrid().Append(dst, r.term)
		} else {
			dst = r.partitionGrid().Append(dst, r.term)
		}
	}
	return dst
}

// appendDeploy says who waits for whom.
func (r *report) appendDeploy(dst []byte) []byte {
	limit := truncatedRows
	if r.full {
		limit = len(r.group.Members)
	}
	for _, text := range r.group.Deploy.Sentences(limit) {
		dst = r.term.Line(dst, output.Plain, "deploy: "+r.names.Within(text))
	}
	return dst
}

// hidesOwners reports whether the broker withholds the assignment, as it does
// while a classic group rebalances.
func hidesOwners(g *live.Group) bool { return g.Moving() && g.Type == live.Classic }

// stateGrid shows the group with the columns of kafka-consumer-groups --state.
func (r *report) stateGrid() *output.Grid {
	g := r.group
	grid := &output.Grid{Columns: []output.Column{
		{Title: "GROUP"}, {Title: "COORDINATOR"}, {Title: "TYPE"}, {Title: "ASSIGNMENT-STRATEGY"}, {Title: "STATE"},
	}}
	row := []output.Cell{
		{Text: output.Clean(g.Name)}, {Text: address(g.Coordinator.Addr, g.Coordinator.ID)},
		output.Optional(g.Type), output.Optional(g.Protocol), output.Optional(g.State),
	}
	if g.Epoch >= 0 {
		grid.Columns = append(grid.Columns, output.Column{Title: "GROUP-EPOCH", Right: true})
		row = append(row, output.Cell{Text: strconv.Itoa(int(g.Epoch))})
	}
	grid.Columns = append(grid.Columns, output.Column{Title: "#MEMBERS", Right: true})
	row = append(row, output.Cell{Text: strconv.Itoa(len(g.Members))})
	grid.Row(row...)
	if r.term.Width > 0 && grid.Width() > r.term.Width {
		return transpose(grid.Columns, row)
	}
	return grid
}

// transpose turns a one-row table into one line per column.
func transpose(columns []output.Column, row []output.Cell) *output.Grid {
	grid := &output.Grid{Columns: []output.Column{{Title: columns[0].Title}, {Title: row[0].Text}}}
	for i := range columns[1:] {
		grid.Row(output.Cell{Text: columns[i+1].Title}, row[i+1])
	}
	return grid
}

// summary returns the group's totals in one sentence.
func (r *report) summary() string {
	g := r.group
	text := fmt.Sprintf("%s of %s, lag %d",
		words.Count(g.Partitions(), "partition"), words.Count(len(g.Topics), "topic"), r.lag)
	if n := unknownLags(g); n > 0 {
		text += fmt.Sprintf(" (partitions with unknown lag: %d)", n)
	}
	if c := balanceText(r.comparison, g.Protocol); c != "" && !g.Moving() && (g.Load == nil || !g.BalancesLoad()) {
		text += "; " + c
	}
	return text
}

// unknownLags counts the partitions whose lag is not known.
func unknownLags(g *live.Group) int {
	n := 0
	for i := range g.Topics {
		t := &g.Topics[i]
		for p := range t.Owner {
			if t.Lag(p) == live.Unknown {
				n++
			}
		}
	}
	return n
}

// appendWarnings appends the unowned partitions and the remarks.
func (r *report) appendWarnings(dst []byte) []byte {
	group := r.group
	switch {
	case hidesOwners(group):
		dst = r.term.Line(dst, output.Bad,
			"the group is rebalancing; the broker shows its members, but not their partitions")
	case group.Moving():
		dst = r.term.Line(dst, output.Bad,
			"the group is rebalancing; members have yet to reach their target assignments")
		// Members that have not reached the group's epoch delay the rebalance.
		caughtUp := func(m live.Member) bool { return m.Epoch >= group.Epoch }
		behind := slices.DeleteFunc(slices.Clone(group.Members), caughtUp)
		for _, m := range behind[:min(len(behind), truncatedRows)] {
			dst = r.term.Line(dst, output.Changed,
				output.Clean(fmt.Sprintf("member %s (%s) is still at epoch %d; its target is %s",
					m.ID, m.ClientID, m.Epoch, cmp.Or(output.Partitions("", m.Target), "empty"))))
		}
	case len(group.Members) == 0:
		dst = r.term.Line(dst, output.Bad, "the group has no members")
	}

	if unowned := group.Unconsumed(); len(unowned) > 0 {
		text := output.Partitions("", unowned)
		if len(text) > maxListed && !r.full && !r.wide {
			text = fmt.Sprintf("%s of %s; --full lists them",
				words.Count(strategy.Count(unowned), "partition"), words.Count(len(unowned), "topic"))
		}
		// A client may consume without joining, which only its commits show.
		label := "NOBODY CONSUMES "
		if group.CommitsUnknown {
			label = "NO MEMBER OWNS "
		}
		dst = r.term.Line(dst, output.Bad, label+text)
	}

	for _, remark := range memberRemarks(group) {
		dst = r.term.Line(dst, output.Changed, "remark: "+output.Clean(remark))
	}
	shown := group.Remarks
	if len(shown) > truncatedRows && !r.full {
		shown = shown[:truncatedRows]
	}
	for _, remark := range shown {
		dst = r.term.Line(dst, output.Changed, "remark: "+output.Clean(remark))
	}
	if rest := len(group.Remarks) - len(shown); rest > 0 {
		dst = r.term.Line(dst, output.Changed,
			fmt.Sprintf("... and %s; --full shows them", words.Count(rest, "more remark")))
	}
	return dst
}

// maxListed is the longest list of partitions, in bytes, that a table shows. A
// longer list is replaced by a count.
const maxListed = 160

// offset formats an offset or a lag.
func offset(n int64) output.Cell {
	if n == live.Unknown {
		return output.Unknown()
	}
	return output.Cell{Text: strconv.FormatInt(n, 10)}
}

// redundant reports whether text only repeats the start of a member id. Most
// member ids start with the instance id or client id.
func redundant(text, id string) bool { return text == "" || strings.HasPrefix(id, text) }
