package rules

import (
	"context"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/strategy"
)

// markIntended evaluates the rule allow_unread for the unassigned partitions.
func (a *Assignor) markIntended(ctx context.Context, g *strategy.Group, unassigned []strategy.Unassigned) error {
	if a.allowUnread == nil || len(unassigned) == 0 {
		return nil
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return err
	}
	r := newRun(ctx, a, t)
	defer r.e.Close()
	signals := a.allowUnread.LooksAt("partition.signals")
	_, err = r.problem(func(*weighted.Problem) (err error) {
		for i := range unassigned {
			u := &unassigned[i]
			topic, _ := t.Topic(u.Topic)
			r.partition.set(&t.Group.Topics[topic], u.Partition, signals)
			u.Intended, err = r.e.Bool(a.allowUnread, &r.onPartition)
			if err != nil {
				return r.about(err, false, true)
			}
		}
		return nil
	})
	return err
}
