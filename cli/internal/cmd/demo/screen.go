package demo

import (
	"bytes"
	"slices"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// A console is a terminal that is looked at.
type console interface {
	// open makes it ready: what it shows until close is gone after that.
	open() error
	// close puts everything back as it was, and waits for nobody.
	close() error
	// keys gives what is pressed, until close. It is nil if nobody can press any.
	keys() <-chan byte
	// show writes rows, in place of those that it shows. size is how many it has room for.
	show(text []byte) error
	size() (columns, rows int)
}

// draw shows how things are.
func (s *show) draw(c console) error {
	columns, rows := c.size()
	return c.show(paint(s.view(time.Now()).rows(columns, rows), s.options.io.Color))
}

// paint is the text of rows for a screen, from its corner on. What was there is written over, so that nothing flickers.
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

// view is how things are.
func (s *show) view(now time.Time) *view {
	v := &view{elapsed: now.Sub(s.began), paused: s.paused, keys: s.keys, shown: s.shown, lines: s.report.lines, topics: s.options.topics}
	if s.current.kind != "" {
		v.change = s.current.String()
	}
	for i, g := range s.groups {
		w := viewed{spec: g.spec, sums: s.sums[i], unrest: s.current.kind != "" && s.outcomes[i] == nil}
		w.records, w.repeated = g.counts()
		if w.unrest {
			w.sums.lasted(s.current.kind, g.gap(now))
		}
		v.groups = append(v.groups, w)
	}
	s.groups[s.shown].look(v)
	return v
}

// look fills in what there is to see of one group.
func (g *group) look(v *view) {
	g.mu.Lock()
	defer g.mu.Unlock()
	at := map[*member]int{}
	for _, m := range slices.SortedStableFunc(slices.Values(g.members), func(a, b *member) int { return output.CompareNames(a.name, b.name) }) {
		at[m] = len(v.members)
		w := viewedMember{name: m.name, dead: m.gone.Load()}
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
