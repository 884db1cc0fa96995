package rules

import (
	"context"
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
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

// markIntended sets [strategy.Unassigned.Intended] by the rule allow_unread. It
// evaluates the rule for every partition, so that an edit with a faulty one is
// rejected.
func (a *Assignor) markIntended(ctx context.Context, g *strategy.Group, unassigned []strategy.Unassigned) error {
	if a.allowUnread == nil {
		return nil
	}
	table, err := strategy.Tabulate(g)
	if err != nil {
		return err
	}

	evaluation := newRun(ctx, a, table)
	defer evaluation.evaluator.Close()
	signals := a.allowUnread.LooksAt("partition.signals")
	allowed := map[strategy.TopicPartition]bool{}

	// The solver's input is not needed, but problem also reports doubts and
	// cancellation, and adds the rules' name to an error.
	_, err = evaluation.problem(func(*weighted.Problem) error {
		for i := range table.Group.Topics {
			topic := &table.Group.Topics[i]
			for partition := range topic.Partitions {
				evaluation.setPartition(a.allowUnread, topic, partition, signals)
				ok, err := evaluation.evaluator.Bool(a.allowUnread, &evaluation.onPartition)
				if err != nil {
					return evaluation.partitionError(err)
				}
				if ok {
					allowed[strategy.TopicPartition{Topic: topic.Name, Partition: partition}] = true
				}
			}
		}
		return nil
	})

	for i, u := range unassigned {
		unassigned[i].Intended = allowed[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}]
	}
	return err
}
