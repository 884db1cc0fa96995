package rules

import (
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/strategy"
)

// namedTopics returns the sorted names with which the rules compare
// partition.topic. It leaves out allow_unread, where a wrong name allows nothing.
func (a *Assignor) namedTopics() (names []string) {
	for _, rule := range a.programs() {
		for _, literal := range rule.Literals() {
			if rule != a.allowUnread && literal.Field == "topic" && literal.Operator == "==" && literal.Text != "" {
				names = append(names, literal.Text)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// warnOfTypos warns if the group lacks a named topic, but has one of nearly that
// name. A file may serve many groups, so an absent topic alone proves nothing.
func (a *Assignor) warnOfTypos(group *strategy.Group) {
	named := a.namedTopics()
	for _, name := range named {
		if slices.ContainsFunc(group.Topics, func(t strategy.Topic) bool { return t.Name == name }) {
			continue
		}

		// If the rules name the similar topic too, the author knows its
		// spelling.
		for i := range group.Topics {
			similar := group.Topics[i].Name
			if suggest.IsTypo(name, similar) && !slices.Contains(named, similar) {
				a.reports.once("topic "+name, "the rules name a topic that the group lacks; check its spelling",
					slog.String("topic", name), slog.String("similar", similar))
				break
			}
		}
	}
}
