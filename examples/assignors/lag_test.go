package assignors

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

type withLag struct{ strategy.Assignor }

func (withLag) Signals() []string           { return []string{strategy.SignalLag} }
func (a withLag) Unwrap() strategy.Assignor { return a.Assignor }

func lagOf(c strategy.Choice) float64 {
	for _, t := range c.Group.Topics {
		if lags := t.Signals[strategy.SignalLag]; t.Name == c.Topic && len(lags) > 0 {
			return lags[c.Partition]
		}
	}
	return 0 // not measured
}

func TestFunctionReadsLag(t *testing.T) {
	got := map[string]float64{}
	a := withLag{strategy.Choose("lag", func(c strategy.Choice) *strategy.Member {
		got[c.Topic] = lagOf(c)
		return fewest(c)
	})}
	_, err := a.Assign(t.Context(), &strategy.Group{
		Topics: []strategy.Topic{
			{Name: "measured", Partitions: 1, Signals: map[string][]float64{strategy.SignalLag: {7}}},
			{Name: "unmeasured", Partitions: 1},
		},
		Members: []strategy.Member{{ID: "a", Topics: []string{"measured", "unmeasured"}}},
	})
	if err != nil || got["measured"] != 7 || got["unmeasured"] != 0 {
		t.Errorf("lags = %v, %v, want 7 and 0", got, err)
	}
	if names := strategy.SignalsOf(a); !slices.Equal(names, []string{strategy.SignalLag}) {
		t.Errorf("signals = %v, want lag", names)
	}
	if p := strategy.ProtocolOf(a); p != strategy.ProtocolCooperative {
		t.Errorf("protocol = %v, want cooperative", p)
	}
}
