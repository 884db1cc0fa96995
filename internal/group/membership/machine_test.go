package membership

import (
	"reflect"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// retryOutputs returns the outputs of five failed searches for the coordinator.
func retryOutputs(t *testing.T, seed uint64) []Output {
	t.Helper()
	r := newRig(t, Config{Seed: seed})
	var outputs []Output
	for range 5 {
		r.reply(wire.FindCoordinatorReply{Code: wire.CoordinatorNotAvailable})
		outputs = append(outputs, r.out)
		r.wake()
		outputs = append(outputs, r.out)
	}
	return outputs
}

func TestSameSeedAndInputsGiveSameOutputs(t *testing.T) {
	first := retryOutputs(t, 1)
	second := retryOutputs(t, 1)

	if !reflect.DeepEqual(first, second) {
		t.Errorf("outputs of the second run = %+v, want %+v", second, first)
	}
}

func TestBackoffDependsOnSeed(t *testing.T) {
	first := retryOutputs(t, 1)
	second := retryOutputs(t, 2)

	if reflect.DeepEqual(first, second) {
		t.Errorf("outputs with seeds 1 and 2 = %+v, want them to differ", first)
	}
}

func TestTimeOfFirstHeartbeatDependsOnSeed(t *testing.T) {
	first := newStableRig(t, Config{Seed: 1})
	second := newStableRig(t, Config{Seed: 2})

	if first.out.Wake == second.out.Wake {
		t.Errorf("Step().Wake with seeds 1 and 2 = %v, want them to differ", first.out.Wake)
	}
}

func TestJoiningMemberSleepsUntilJoinTimesOut(t *testing.T) {
	r := newStableRig(t, Config{})

	r.rejoin()

	// This is the default rebalance timeout plus roundSlack.
	r.wantWakeAt(r.now + 65*time.Second)
}

func TestRediscoveringMemberSleepsUntilLookupTimesOut(t *testing.T) {
	r := newStableRig(t, Config{})
	r.step(Disconnected{Lane: Group})

	r.wake()

	wantRequest[wire.FindCoordinator](r)
	// This is the default request timeout.
	r.wantWakeAt(r.now + 30*time.Second)
}

func TestMain(m *testing.M) {
	tune.LessGC()
	m.Run()
}
