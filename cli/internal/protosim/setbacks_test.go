package protosim

import (
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestConflictingTimingsAreRefusedAfterLittleWork(t *testing.T) {
	const size = 30
	for name, cfg := range map[string]Config{
		"slow revoke":  {Protocol: Eager, Rebalance: 50 * time.Millisecond, Revoke: time.Second},
		"slow leader":  {Protocol: Cooperative, Plan: 2 * time.Minute},
		"slow network": {Protocol: HandOver, RoundTrip: 50 * time.Second},
	} {
		g, err := New(cfg, []strategy.Topic{{Name: "t", Partitions: 2 * size}}, sticky.Assignor{})
		if err != nil {
			t.Fatal(err)
		}

		_, err = g.Apply(t.Context(), Change{Join: members(0, size)})
		if err == nil {
			_, err = g.Apply(t.Context(), Change{Join: members(size, size+1)})
		}

		requests := g.simulator.(*classic).requests
		if !errors.Is(err, ErrUnsettled) || requests > 300*size {
			t.Errorf("%s: Apply() = %v after %d requests, want ErrUnsettled within %d", name, err, requests, 300*size)
		}
	}
}
