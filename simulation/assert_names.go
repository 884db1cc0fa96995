package simulation

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// whyUnmatched says so if an assertion names topics or labels, and no step has
// any of them. After such a typing mistake, "all" and "none" would always hold.
func (a *Assertion) whyUnmatched(r *Result, existing func() map[string]bool) string {
	topics, labels := a.program.Literals("topic"), a.program.Literals("labels")
	isTopic := func(name string) bool { return name == "" || existing()[name] }
	if len(topics) > 0 && !slices.ContainsFunc(topics, isTopic) {
		return fmt.Sprintf("no step has the topic %q; correct the name, or add the topic", clip(topics[0]))
	}
	isLabel := func(name string) bool { return hasLabel(r, name) }
	if len(labels) > 0 && !slices.ContainsFunc(labels, isLabel) {
		return fmt.Sprintf("no member has the label %q; correct the name, or give it to one", clip(labels[0]))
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
