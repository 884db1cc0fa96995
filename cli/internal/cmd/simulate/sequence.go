package simulate

import (
	"fmt"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
)

// A diagram is a sequence diagram of a failover.
type diagram struct {
	lanes  []string // the diagram's columns: the members, then the coordinator
	hidden int      // the number of members omitted because of maxLanes
	rows   []diagramRow
}

// A diagramRow is a message between two participants. If its from and to fields
// are equal, it is an event within one participant.
type diagramRow struct {
	at       time.Duration
	from, to int
	text     string
}

// maxLanes is how many members are shown.
const maxLanes = 6

// sequence builds the diagram of a failover. The FindCoordinator retries during
// the outage collapse into one row.
func sequence(s *protosim.FailoverResult) *diagram {
	d := &diagram{}
	lane := map[string]int{}
	for _, w := range s.Members {
		if len(d.lanes) == maxLanes {
			d.hidden++
			continue
		}
		lane[w.Member] = len(d.lanes)
		d.lanes = append(d.lanes, w.Member)
	}
	coordinator := len(d.lanes)
	lane["coordinator"] = coordinator
	d.lanes = append(d.lanes, "coordinator")
	var (
		asked       int
		unavailable bool
		at          int
	)
	for _, m := range s.Messages {
		from, shown := lane[m.From]
		switch {
		case m.To == "":
			unavailable = m.Text == "dies"
			if unavailable {
				at = len(d.rows) + 1
			}
			d.rows = append(d.rows, diagramRow{m.Sent, coordinator, coordinator, m.Text})
			continue
		case unavailable && strings.HasPrefix(m.Text, "FindCoordinator"):
			asked++
			continue
		}
		to, seen := lane[m.To]
		if shown && seen {
			d.rows = append(d.rows, diagramRow{m.Sent, from, to, m.Text})
		}
	}
	if asked > 0 {
		text := fmt.Sprintf("no coordinator: members retry %d times", (asked+1)/2)
		row := diagramRow{d.rows[at-1].at, coordinator, coordinator, text}
		d.rows = append(d.rows[:at:at], append([]diagramRow{row}, d.rows[at:]...)...)
	}
	return d
}

// append draws the diagram as text, with a vertical line for each lane and a
// labelled arrow for each message.
func (d *diagram) append(dst []byte, term output.Terminal) []byte {
	const width = 10
	var b strings.Builder
	fmt.Fprintf(&b, "%10s ", "")
	for _, name := range d.lanes {
		fmt.Fprintf(&b, "%-*s", width, output.Fit(output.Clean(name), width-1))
	}
	dst = append(term.Wrap(dst, output.Cell{Text: strings.TrimRight(b.String(), " "), Style: output.Title}), '\n')
	for _, r := range d.rows {
		line := []rune(strings.Repeat("    |     ", len(d.lanes)))
		from, to := r.from*width+4, r.to*width+4
		switch {
		case from < to:
			for i := from + 1; i < to; i++ {
				line[i] = '-'
			}
			line[to-1] = '>'
		case from > to:
			for i := to + 1; i < from; i++ {
				line[i] = '-'
			}
			line[to+1] = '<'
		default:
			line[from] = '*'
		}
		dst = fmt.Appendf(dst, "%10s %s %s\n", protocols.Span(r.at), strings.TrimRight(string(line), " "), output.Clean(r.text))
	}
	if d.hidden > 0 {
		dst = fmt.Appendf(dst, "%10s %s not shown\n", "", output.Count(d.hidden, "further member"))
	}
	return dst
}

// drawn converts the diagram for an HTML page.
func (d *diagram) drawn(caption string) page.Sequence {
	s := page.Sequence{Caption: caption, Lanes: d.lanes}
	for _, r := range d.rows {
		s.Rows = append(s.Rows, page.SequenceRow{At: protocols.Span(r.at), From: r.from, To: r.to, Text: r.text})
	}
	if d.hidden > 0 {
		s.Note = output.Count(d.hidden, "further member") + " not shown."
	}
	return s
}
