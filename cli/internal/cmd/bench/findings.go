package bench

import (
	"slices"
	"strings"
)

// A finding is something that a strategy did, and the workloads in which it did.
type finding struct {
	text      string
	workloads []string
}

// findings merges what find says about each row of a strategy, unless that is
// "".
func (t *tables) findings(strategy string, find func(*row) string) (list []finding) {
	for _, r := range t.rows {
		if r.strategy != strategy {
			continue
		}
		text := find(r)
		switch i := slices.IndexFunc(list, func(f finding) bool { return f.text == text }); {
		case i >= 0:
			list[i].workloads = append(list[i].workloads, r.workload)
		case text != "":
			list = append(list, finding{text, []string{r.workload}})
		}
	}
	return list
}

// describe joins findings, each with its workloads.
func (t *tables) describe(list []finding) string {
	var parts []string
	for _, f := range list {
		parts = append(parts, f.text+" in "+t.scope(f.workloads))
	}
	return strings.Join(parts, ", and ")
}

// scope names some of the suite's workloads, or the others if those are few.
func (t *tables) scope(workloads []string) string {
	others := t.workloadsBut(workloads)
	switch {
	case len(others) >= len(workloads)/2:
		return enumerate(workloads)
	case others == nil:
		return "every workload"
	}
	return "every workload but " + enumerate(others)
}

// workloadsBut names the suite's workloads, except the given ones.
func (t *tables) workloadsBut(omitted []string) (names []string) {
	for _, w := range t.suite.Workloads {
		if !slices.Contains(omitted, w.Name) {
			names = append(names, w.Name)
		}
	}
	return names
}

func textIf(applies bool, text string) string {
	if applies {
		return text
	}
	return ""
}
