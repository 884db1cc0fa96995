package membership_test

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestConsumerMemberIDIsUniqueUUIDThatShowsHandOver(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(100) {
		for _, handOver := range []bool{true, false} {
			r := newConsumerRig(t, membership.Config{Seed: seed, HandOver: handOver})

			id := r.m.Status().MemberID

			uuid, err := base64.RawURLEncoding.Strict().DecodeString(id)
			if err != nil || len(uuid) != 16 || id[0] == '-' {
				t.Errorf("seed %d: Status().MemberID = %q, want a UUID in base64 without a leading dash", seed, id)
			}
			if strings.HasPrefix(id, "assignkit-") != handOver {
				t.Errorf("seed %d: Status().MemberID = %q, want the prefix assignkit-: %t", seed, id, handOver)
			}
			if seen[id] {
				t.Errorf("seed %d: Status().MemberID = %q, want an id that no other member has", seed, id)
			}
			seen[id] = true
		}
	}
}

// joinRetryLimits says for how long a member retries a join after each error.
// The first outlasts the default session of a crashed instance by a quarter.
// The second outlasts a hand-over in a classic group.
var joinRetryLimits = map[wire.Code]time.Duration{
	wire.UnreleasedInstanceID: 45 * time.Second * 5 / 4,
	wire.GroupIDNotFound:      10 * time.Second,
}

// newRefusedJoinRig returns a member whose joins have failed with the code for
// just under its limit.
func newRefusedJoinRig(t *testing.T, code wire.Code) *consumerRig {
	t.Helper()
	r := newConsumerRig(t, membership.Config{InstanceID: "i", Session: 40 * time.Second})
	r.heartbeatCodes = always(code)
	r.step(membership.Start{})
	r.run(joinRetryLimits[code] - time.Millisecond)

	r.wantNoEnd()
	if !errors.Is(r.retrying, code) {
		t.Fatalf("Step().Retrying = %v, want %v", r.retrying, code)
	}
	if slices.Min(r.epochs()) != wire.JoinEpoch {
		t.Fatalf("epochs of heartbeats = %v, want only joins", r.epochs())
	}
	return r
}

func TestConsumerJoinsIfRefusalsEndWithinLimit(t *testing.T) {
	for code := range joinRetryLimits {
		t.Run(code.String(), func(t *testing.T) {
			r := newRefusedJoinRig(t, code)

			r.heartbeatCodes = nil
			r.run(2 * time.Second)

			r.wantOwned("t[0-1]")
		})
	}
}

func TestConsumerEndsIfJoinIsRefusedBeyondLimit(t *testing.T) {
	for code := range joinRetryLimits {
		t.Run(code.String(), func(t *testing.T) {
			r := newRefusedJoinRig(t, code)

			r.run(2 * time.Second)

			r.wantEnd(code)
		})
	}
}

// The broker rejects the next join until the member has left.
func TestConsumerLeavesAndRejoinsAfterLostJoinResponse(t *testing.T) {
	tests := map[string]struct {
		instance   string
		code       wire.Code // of the second join
		wantEpochs []int32
	}{
		"dynamic": {code: wire.FencedMemberEpoch, wantEpochs: []int32{0, 0, -1, 0}},
		"static":  {instance: "i", code: wire.UnreleasedInstanceID, wantEpochs: []int32{0, 0, -2, 0}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newConsumerRig(t, membership.Config{InstanceID: test.instance})
			r.heartbeatCodes = []wire.Code{wire.RequestTimedOut, test.code}

			r.step(membership.Start{})
			r.run(time.Second)

			r.wantEpochs(test.wantEpochs...)
		})
	}
}

// Without leaving, the member might be readmitted with its old epoch, and the
// broker would accept its stale commits.
func TestConsumerLeavesAndRejoinsAfterSessionExpires(t *testing.T) {
	r := newJoinedRig(t, membership.Config{InstanceID: "i"})

	r.now += time.Minute
	r.step(membership.Tick{})
	r.run(time.Second)

	r.wantEpochs(-1, 0)
	r.wantCalled(membership.Lost, true)
}

func TestConsumerRefusesInputsThatNeedClientSideAssignor(t *testing.T) {
	tests := map[string]struct{ input membership.Input }{
		"labels":   {input: membership.Labels{}},
		"rejoin":   {input: membership.Rejoin{}},
		"capacity": {input: membership.Capacity{To: 2}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{})

			out := r.m.Step(r.now, test.input)

			if !errors.Is(out.Refused, membership.ErrBrokerAssigns) {
				t.Errorf("Step().Refused = %v, want %v", out.Refused, membership.ErrBrokerAssigns)
			}
			r.wantCount("requests", len(out.Requests), 0)
		})
	}
}
