package main

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"
)

// markdownPrinter writes a table row for each group, followed by summaries by
// kind of group and by peer. If brief is set, it omits the groups' rows.
type markdownPrinter struct {
	w      io.Writer
	limits limits
	brief  bool
}

// gridColumns lists our assignors, each with the peers shown beside it.
var gridColumns = []struct {
	our   string
	peers []string
}{
	{"cooperative-sticky", []string{"franz-go", "java"}},
	{"sticky", []string{"franz-go", "java"}},
}

func (p *markdownPrinter) start(l limits) {
	p.limits = l
	fmt.Fprintf(p.w, `# Assignors of other libraries

Measured by internal/measure/peers on %d cores, %s %s/%s. A time is that of the fastest call, and a call may take %v.
Peers' times are multiples of ours. Only our assignor is given racks.
`, runtime.NumCPU(), runtime.Version(), runtime.GOOS, runtime.GOARCH, l.Time)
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

func (p *markdownPrinter) table(t *table) {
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

// times formats a peer's time as a multiple of ours.
func (p *markdownPrinter) times(peer, our *Result) string {
	if peer == nil {
		return "–"
	}
	x, ok := timeRatio(peer, our, p.limits)
	switch {
	case !ok:
		return string(peer.Status)
	case peer.Status == Late:
		return "> " + number(x) + " ×"
	}
	return number(x) + " ×"
}

// A kind identifies groups of any size with the same subscriptions and phase.
type kind struct{ subscriptions, phase string }

func kindOf(c Case) kind {
	text := string(c.Shape.Subscriptions)
	if c.Shape.Racks > 0 {
		text += ", in racks"
	}
	return kind{text, c.Phase}
}

// kinds writes a row for each kind of group. It shows our median time, and the
// median and lowest ratio of each peer's time to ours.
func (p *markdownPrinter) kinds(r *report) {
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
		fmt.Fprintf(p.w, "| %s | %s | %d | %s |", k.subscriptions, k.phase,
			len(groups[k].Tables), medianTime(groups[k].Tables))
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

// medianTime formats the median time of our cooperative assignor.
func medianTime(tables []table) string {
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

func (p *markdownPrinter) end(r *report) error {
	p.kinds(r)
	fmt.Fprint(p.w, `
## How each peer stands

"Better" and "worse" count groups. A better assignment is more even than ours, or as even with fewer moves.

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
	return p.checks(r)
}

// checks prints the outcome of each check. Unless p.brief is set, it first
// lists the peers' failures.
func (p *markdownPrinter) checks(r *report) error {
	var b strings.Builder
	for i := range r.Tables {
		t := &r.Tables[i]
		for _, peer := range t.Results {
			if peer.Status != Valid && !peer.Presumed && !p.brief {
				fmt.Fprintf(&b, "| %s on %s | %s | %s |\n", peer, t.Case, peer.Status, cell(peer.Detail))
			}
		}
	}
	for _, v := range r.Verdicts {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", v.Target, v.Outcome, cell(v.Detail))
	}
	_, err := fmt.Fprintf(p.w, "\n## Checks\n\n| check | outcome | measured |\n|---|---|---|\n%s", &b)
	return err
}
