package simulate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/internal/words"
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
func sequence(crash *protosim.FailoverResult) *diagram {
	out := &diagram{}
	lane := map[string]int{}
	for _, w := range crash.Members {
		if len(out.lanes) == maxLanes {
			out.hidden++
			continue
		}
		lane[w.Member] = len(out.lanes)
		out.lanes = append(out.lanes, w.Member)
	}
	coordinator := len(out.lanes)
	lane[protosim.Coordinator] = coordinator
	out.lanes = append(out.lanes, "coordinator")

	var (
		lookups     int // FindCoordinator messages during the outage
		unavailable bool
		afterCrash  int // index of the row that follows the crash
	)
	for _, message := range crash.Messages {
		switch {
		case message.From == message.To: // an event within the coordinator
			unavailable = message.Text == "dies"
			if unavailable {
				afterCrash = len(out.rows) + 1
			}
			out.rows = append(out.rows, diagramRow{message.Sent, coordinator, coordinator, message.Text})
			continue
		case unavailable && strings.HasPrefix(message.Text, "FindCoordinator"):
			lookups++
			continue
		}

		from, fromShown := lane[message.From]
		to, toShown := lane[message.To]
		if fromShown && toShown {
			out.rows = append(out.rows, diagramRow{message.Sent, from, to, message.Text})
		}
	}

	if lookups > 0 {
		// Each retry is two messages: a request and its response.
		text := fmt.Sprintf("no coordinator: members retry %d times", (lookups+1)/2)
		row := diagramRow{out.rows[afterCrash-1].at, coordinator, coordinator, text}
		out.rows = slices.Insert(out.rows, afterCrash, row)
	}
	return out
}

// append draws the diagram as text, with a vertical line for each lane and a
// labelled arrow for each message.
func (d *diagram) append(dst []byte, term output.Terminal) []byte {
	const width = 10
	var header strings.Builder
	fmt.Fprintf(&header, "%10s ", "")
	for _, name := range d.lanes {
		fmt.Fprintf(&header, "%-*s", width, output.Fit(output.Clean(name), width-1))
	}
	dst = term.Line(dst, output.Title, strings.TrimRight(header.String(), " "))

	for _, row := range d.rows {
		// A lane's vertical line is at index 4 of its width characters.
		line := []rune(strings.Repeat("    |     ", len(d.lanes)))
		from, to := row.from*width+4, row.to*width+4
		switch {
		case from < to:
			copy(line[from+1:], []rune(strings.Repeat("-", to-from-2)+">"))
		case from > to:
			copy(line[to+1:], []rune("<"+strings.Repeat("-", from-to-2)))
		default:
			line[from] = '*'
		}
		dst = fmt.Appendf(dst, "%10s %s %s\n",
			protocols.Span(row.at), strings.TrimRight(string(line), " "), output.Clean(row.text))
	}

	if d.hidden > 0 {
		dst = fmt.Appendf(dst, "%10s %s not shown\n", "", words.Count(d.hidden, "further member"))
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
		s.Note = words.Count(d.hidden, "further member") + " not shown."
	}
	return s
}
