package judge

import (
	"context"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Recorded sets the Policy of a measured step that a real group made. All that
// is known of its assignor is the protocol name.
func Recorded(s *simulation.Step, protocol string) error {
	if ByCounts(protocol) && !s.Metrics.Bound {
		return nil
	}
	t, err := strategy.Tabulate(s.Group)
	if err != nil {
		return err
	}
	m, err := t.MeasureFor(context.Background(), named{protocol: protocol}, &s.Assignment)
	s.Metrics.Policy = m.Policy
	return err
}

// named stands in for an assignor in a measurement. It cannot assign.
type named struct {
	strategy.Assignor
	protocol string
}

func (n named) Name() string { return n.protocol }

func (n named) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	b := strategy.Balance{Assignor: n.protocol}
	if !ByCounts(n.protocol) {
		b.Of = strategy.BalancesUnknown
	}
	return b, nil
}
