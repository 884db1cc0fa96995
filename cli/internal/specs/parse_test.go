package specs

import (
	"testing"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

type listener struct{ sticky.Assignor }

func (*listener) OnAssignment(strategy.Received) {}

func init() {
	one := &listener{}
	same := func(strategy.Spec) (strategy.Assignor, error) { return one, nil }
	fresh := func(strategy.Spec) (strategy.Assignor, error) { return &listener{}, nil }
	strategy.Register("same", strategy.Definition{New: same})
	strategy.Register("fresh", strategy.Definition{New: fresh})
}

func TestInstancePerMember(t *testing.T) {
	for spec, want := range map[string]bool{"sticky": false, "same": false, "fresh": true, "fresh?cooperative": true} {
		a, err := Parse(spec)
		if err != nil {
			t.Fatal(err)
		}
		p, ok := a.(*preview.PerMember)
		if got := ok && p.New != nil; got != want {
			t.Errorf("%s: an instance for each member: %t, want %t", spec, got, want)
		}
	}
}
