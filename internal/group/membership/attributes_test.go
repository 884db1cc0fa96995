package membership

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// newChangedRig returns a stable member that has completed one rebalance for
// each of the changes.
func newChangedRig(t *testing.T, changes ...Input) *rig {
	t.Helper()
	r := newStableRig(t, Config{})
	for _, change := range changes {
		r.step(change)
		r.completeRound(r.m.generation+1, 0, 1)
	}
	return r
}

func TestChangedAttributeStartsRebalance(t *testing.T) {
	tests := map[string]struct {
		earlier      []Input
		change       Input
		wantCapacity int32
		wantDraining bool
	}{
		"higher capacity":  {change: Capacity{To: 4}, wantCapacity: 4},
		"highest capacity": {change: Capacity{To: strategy.MaxCapacity}, wantCapacity: strategy.MaxCapacity},
		"capacity 0": {
			earlier:      []Input{Capacity{To: 4}},
			change:       Capacity{To: 0},
			wantCapacity: 4,
			wantDraining: true,
		},
		"capacity as before draining": {
			earlier:      []Input{Capacity{To: 4}, Capacity{To: 0}},
			change:       Capacity{To: 4},
			wantCapacity: 4,
		},
		"labels": {
			earlier:      []Input{Capacity{To: strategy.MaxCapacity}},
			change:       Labels{To: map[string]string{"k": "v"}},
			wantCapacity: strategy.MaxCapacity,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newChangedRig(t, test.earlier...)

			r.step(test.change)

			if data := r.sentUserData(); data.Capacity != test.wantCapacity || data.Draining != test.wantDraining {
				t.Errorf("UserData = %+v, want capacity %d, draining %t", data, test.wantCapacity, test.wantDraining)
			}
			if got := r.m.Status().Reason.Cause; !slices.Contains(rejoin.Causes, got) {
				t.Errorf("Status().Reason.Cause = %q, want one of Causes", got)
			}
			r.completeRound(r.m.generation+1, 0, 1)
			r.wantState(Stable)
			r.wantDrained(false)
		})
	}
}

func TestLabelsChangedInSameMapStartRebalance(t *testing.T) {
	labels := map[string]string{"k": "v"}
	r := newChangedRig(t, Capacity{To: 4}, Labels{To: labels})

	labels["k"] = "w"
	r.step(Labels{To: labels})

	if data := r.sentUserData(); !maps.Equal(data.Labels, labels) || data.Capacity != 4 || data.Draining {
		t.Errorf("UserData = %+v, want labels %v, capacity 4 and no draining", data, labels)
	}
	r.completeRound(4, 0, 1)
	r.wantState(Stable)
}

func TestUnchangedAttributeStartsNoRebalance(t *testing.T) {
	labels := Labels{To: map[string]string{"k": "v"}}
	tests := map[string]struct {
		earlier []Input
		input   Input
	}{
		"default capacity":       {input: Capacity{To: 1}},
		"Drain after capacity 0": {earlier: []Input{Capacity{To: 4}, Capacity{To: 0}}, input: Drain{}},
		"same labels":            {earlier: []Input{labels}, input: labels},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newChangedRig(t, test.earlier...)

			r.step(test.input)

			r.wantNoRequest()
		})
	}
}

func TestAttributeBeyondLimitIsRefused(t *testing.T) {
	labelOf := func(length int) Labels { return Labels{To: map[string]string{"k": strings.Repeat("x", length)}} }
	tests := map[string]struct {
		assignorBytes int
		input         Input
	}{
		"negative capacity":          {input: Capacity{To: -1}},
		"capacity too high":          {input: Capacity{To: strategy.MaxCapacity + 1}},
		"label too long":             {input: labelOf(protocol.MaxLabelValue + 1)},
		"no space beside other data": {assignorBytes: protocol.MaxUserData - 100, input: labelOf(100)},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.step(userData(strings.Repeat("x", test.assignorBytes)))

			r.step(test.input)

			r.wantRefused(protocol.ErrLimit)
			r.wantNoRequest()
			if got := r.m.cfg.Labels; len(got) > 0 {
				t.Errorf("labels = %v, want none", got)
			}
		})
	}
}

func TestStickyOfferAllowsOnlyDefaultAttributes(t *testing.T) {
	tests := map[string]struct {
		input Input
		want  error
	}{
		"higher capacity":  {input: Capacity{To: 2}, want: ErrSticky},
		"capacity 0":       {input: Capacity{To: 0}, want: ErrSticky},
		"labels":           {input: Labels{To: map[string]string{"k": "v"}}, want: ErrSticky},
		"default capacity": {input: Capacity{To: 1}},
		"no labels":        {input: Labels{}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{Offers: []Offer{eager("c"), eager(protocol.StickyName)}})

			r.step(test.input)

			r.wantRefused(test.want)
			r.wantState(Stable)
		})
	}
}

func TestMemberIsDrainedAfterRevokeAndFollowUp(t *testing.T) {
	r := newStableRig(t, Config{})

	r.step(Drain{})
	r.completeRound(2)

	r.wantDrained(false)

	r.finishCallback()
	r.completeRound(3)

	r.wantDrained(true)
}

func TestMemberWithoutPartitionsIsNotDrainedUnlessAsked(t *testing.T) {
	r := newJoiningRig(t, Config{})

	r.completeRound(1)

	r.wantState(Stable)
	r.wantDrained(false)
}

// Java's sticky format has no field for draining.
func TestDrainIsRefusedWithStickyOffer(t *testing.T) {
	r := newRig(t, Config{Offers: []Offer{eager("sticky")}})

	r.step(Drain{})

	r.wantRefused(ErrSticky)
	r.step(Tick{})
	r.wantRefused(nil)
	r.wantDrained(false)
}

func TestStaticMemberSendsLeaveGroupOnlyWhileDraining(t *testing.T) {
	tests := map[string]struct{ restoresCapacity, wantLeaveGroup bool }{
		"drained":           {wantLeaveGroup: true},
		"capacity restored": {restoresCapacity: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{InstanceID: "i"})
			r.step(Capacity{To: 0})
			r.completeRound(2)
			r.finishCallback()
			r.completeRound(3)
			r.wantDrained(true)
			if test.restoresCapacity {
				r.step(Capacity{To: 1})
				r.completeRound(4)
			}

			r.step(Leave{})

			wantRequestIf[wire.Leave](r, test.wantLeaveGroup)
		})
	}
}
