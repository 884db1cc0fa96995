package main

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

// gridPrinter writes a line for each group, unless it is to be brief, and then how each peer stands.
type gridPrinter struct {
	markdownPrinter
	brief bool
	peers string // the expression that selects them, "" for all
}

// gridColumns are the peers that have a column of their own, by what they are compared with.
var gridColumns = []struct {
	our   string
	peers []string
}{
	{"cooperative-sticky", []string{"franz-go", "java"}},
	{"sticky", []string{"franz-go", "java"}},
}

func (p *gridPrinter) start(l limits) {
	p.limits = l
	command := "go -C bench/peers run . -grid"
	if p.brief {
		command += " -brief"
	}
	if p.peers != "" {
		command += " -peers '" + p.peers + "'"
	}
	fmt.Fprintf(p.w, `# The grid through other libraries

Made by `+"`%s`"+` on %d cores, %s %s/%s. Times are those of the fastest of %d calls or more (fewer of slow peers), %v each at most; peers' are in
relation to ours of the same kind, one measured after the other. In groups with racks only ours is told of them, and places partitions by them.
`, command, runtime.NumCPU(), runtime.Version(), runtime.GOOS, runtime.GOARCH, l.Calls, l.Time)
	if p.brief {
		return
	}
	fmt.Fprint(p.w, "\n| group |")
	columns := 1
	for _, c := range gridColumns {
		fmt.Fprintf(p.w, " our %s |", c.our)
		for _, library := range c.peers {
			fmt.Fprintf(p.w, " %s's |", library)
		}
		columns += 1 + len(c.peers)
	}
	fmt.Fprintf(p.w, "\n|%s\n", strings.Repeat("---|", columns))
}

func (p *gridPrinter) table(t *table) {
	if p.brief {
		return
	}
	fmt.Fprintf(p.w, "| %s |", t.Case)
	for _, c := range gridColumns {
		our := t.result(ours, c.our)
		text := string(our.Status)
		if our.Status == Valid {
			text = duration(our.Fastest)
		}
		fmt.Fprintf(p.w, " %s |", text)
		for _, library := range c.peers {
			fmt.Fprintf(p.w, " %s |", p.times(t.result(library, c.our), our))
		}
	}
	fmt.Fprintln(p.w)
}

// times says how much slower than ours a peer is.
func (p *gridPrinter) times(peer, our *Result) string {
	if peer == nil {
		return "–"
	}
	x, ok := slower(peer, our, p.limits)
	switch {
	case !ok:
		return string(peer.Status)
	case peer.Status == Late:
		return "> " + number(x) + " ×"
	}
	return number(x) + " ×"
}

// A kind is groups of all sizes that have the same subscriptions and the same happen to them.
type kind struct{ subscriptions, phase string }

func kindOf(c Case) kind {
	text := string(c.Shape.Subscriptions)
	if c.Shape.Racks > 0 {
		text += ", in racks"
	}
	return kind{text, c.Phase}
}

// kinds writes a row for each kind: the median of our times, and of the peers' in relation to them, with the least.
func (p *gridPrinter) kinds(r *report) {
	var order []kind
	groups := map[kind]*report{}
	for i := range r.Tables {
		k := kindOf(r.Tables[i].Case)
		if groups[k] == nil {
			order = append(order, k)
			groups[k] = &report{Limits: r.Limits}
		}
		groups[k].Tables = append(groups[k].Tables, r.Tables[i])
	}
	fmt.Fprint(p.w, "\n## By kind of group\n\nTimes to ours: the median of all groups of a kind, and the least.\n\n| subscriptions | step | groups | our cooperative-sticky |")
	for _, library := range gridLibraries {
		fmt.Fprintf(p.w, " %s's |", library)
	}
	fmt.Fprintf(p.w, "\n|---|---|---|---|%s\n", strings.Repeat("---|", len(gridLibraries)))
	for _, k := range order {
		fmt.Fprintf(p.w, "| %s | %s | %d | %s |", k.subscriptions, k.phase, len(groups[k].Tables), middle(groups[k].Tables))
		for _, library := range gridLibraries {
			s, text := groups[k].standing(library, gridAssignor), "–"
			if s.Timed > 0 {
				text = fmt.Sprintf("%s × (%s)", number(s.Median), number(s.Least))
			}
			fmt.Fprintf(p.w, " %s |", text)
		}
		fmt.Fprintln(p.w)
	}
}

// middle is the median of our times.
func middle(tables []table) string {
	var times []time.Duration
	for i := range tables {
		if our := tables[i].result(ours, gridAssignor); our != nil && our.Status == Valid {
			times = append(times, our.Fastest)
		}
	}
	if len(times) == 0 {
		return "–"
	}
	slices.Sort(times)
	return duration(times[len(times)/2])
}

func (p *gridPrinter) end(r *report) error {
	p.kinds(r)
	fmt.Fprint(p.w, `
## How each peer stands

Better and worse are groups on which its answers are so than ours: more even, or as even with fewer moves.

| library | assignor | right | late (not asked) | wrong | answers differ | better | worse | time to ours, median | least | ours slower |
|---|---|---|---|---|---|---|---|---|---|---|
`)
	for i := range r.Summary {
		s := &r.Summary[i]
		median, least := "–", "–"
		if s.Timed > 0 {
			median, least = number(s.Median)+" ×", number(s.Least)+" × ("+s.LeastOn.String()+")"
		}
		fmt.Fprintf(p.w, "| %s | %s | %d | %d (%d) | %d | %d | %d | %d | %s | %s | %d |\n",
			s.Library, s.Assignor, s.Valid, s.Late, s.Presumed, s.Wrong, s.Varying, s.Better, s.Worse, median, least, s.Slower)
	}
	return p.markdownPrinter.end(r)
}
