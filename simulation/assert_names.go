package simulation

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// whyUnmatched says so if an assertion names topics or labels, and no step has
// any of them. After such a typing mistake, "all" and "none" would always hold.
func (a *Assertion) whyUnmatched(r *Result, topics func() map[string]bool) string {
	isTopic := func(name string) bool { return name == "" || topics()[name] }
	if len(a.topics) > 0 && !slices.ContainsFunc(a.topics, isTopic) {
		return fmt.Sprintf("no step has the topic %q; correct the name, or add the topic", clip(a.topics[0]))
	}
	isLabel := func(name string) bool { return hasLabel(r, name) }
	if len(a.labels) > 0 && !slices.ContainsFunc(a.labels, isLabel) {
		return fmt.Sprintf("no member has the label %q; correct the name, or give it to one", clip(a.labels[0]))
	}
	return ""
}

func hasLabel(r *Result, name string) bool {
	has := func(m strategy.Member) bool {
		_, found := m.Labels[name]
		return found
	}
	return slices.ContainsFunc(r.Steps, func(s Step) bool { return slices.ContainsFunc(s.Group.Members, has) })
}
