package consume

import (
	"testing"

	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// The [specified] wrapper preserves an assignor's rebalance protocol.
func TestSpecifiedHidesNothing(t *testing.T) {
	if a := (specified{strategy.Cooperative(roundrobin.Assignor{}), "roundrobin?cooperative"}); strategy.ProtocolOf(a) != strategy.ProtocolCooperative {
		t.Error("it is eager")
	}
}
