package consume

import (
	"testing"

	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// Wrapping an assignor in specified preserves its rebalance protocol.
func TestSpecifiedHidesNothing(t *testing.T) {
	if a := (specified{strategy.Cooperative(roundrobin.Assignor{}), "roundrobin?cooperative"}); strategy.ProtocolOf(a) != strategy.ProtocolCooperative {
		t.Error("it is eager")
	}
}
