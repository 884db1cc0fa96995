package demo

import (
	"bytes"
	"slices"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
)

// A console is an interactive terminal.
type console interface {
	// open switches to the alternate screen.
	open() error
	// close restores the terminal without waiting for a key press.
	close() error
	// keys returns a channel of key presses, or nil if there is no keyboard.
	// Delivery stops when the console is closed.
	keys() <-chan byte
	// show replaces the contents of the screen.
	show(text []byte) error
	size() (columns, rows int)
}

// draw redraws the screen.
func (s *show) draw(c console) error {
	columns, rows := c.size()
	return c.show(paint(s.view(time.Now()).rows(columns, rows), s.options.io.Color))
}

// paint renders rows from the top left corner. It overwrites the screen instead
// of clearing it, to avoid flicker.
func paint(rows []row, color bool) []byte {
	p := output.Terminal{Color: color}
	var b bytes.Buffer
	b.WriteString("\x1b[H")
	var line []byte
	for i, r := range rows {
		if i > 0 {
			b.WriteString("\r\n")
		}
		line = line[:0]
		for _, c := range r {
			line = p.Append(line, c.Style, c.Text)
		}
		b.Write(line)
		b.WriteString("\x1b[K")
	}
	b.WriteString("\x1b[J")
	return b.Bytes()
}

// view takes a snapshot of the demo for drawing.
func (s *show) view(now time.Time) *view {
	v := &view{elapsed: now.Sub(s.began), paused: s.paused, keys: s.keys, shown: s.shown, lines: s.report.lines, topics: s.options.topics}
	if s.current.kind != "" {
		v.change = s.current.String()
	}
	for i, g := range s.groups {
		w := groupView{spec: g.spec, sums: s.sums[i], rebalancing: s.current.kind != "" && s.outcomes[i] == nil}
		if w.rebalancing {
			w.sums.addGap(s.current.kind, g.gap(now))
		}
		v.groups = append(v.groups, w)
	}
	s.groups[s.shown].fillView(v)
	return v
}

// fillView copies the group's members and owners into v.
func (g *group) fillView(v *view) {
	g.mu.Lock()
	defer g.mu.Unlock()
	at := map[*member]int{}
	byName := func(a, b *member) int { return words.CompareNatural(a.name, b.name) }
	for _, m := range slices.SortedStableFunc(slices.Values(g.members), byName) {
		at[m] = len(v.members)
		w := memberView{name: m.name, dead: m.gone.Load()}
		switch {
		case w.dead:
			w.state = "killed"
		case m.leaves:
			w.state = "leaves"
		case m.id == "":
			w.state = "joins"
		}
		v.members = append(v.members, w)
	}
	for i, o := range g.owners {
		n, ok := at[o]
		if !ok {
			n = -1
		}
		v.owners = append(v.owners, n)
		v.fresh = append(v.fresh, o != nil && o != g.was[i])
	}
}
