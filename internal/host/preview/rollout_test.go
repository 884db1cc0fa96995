package preview_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/host/round"
)

func TestRolloutReportsOnlyDynamicMembers(t *testing.T) {
	g := newGroup()
	g.Members[0].InstanceID = "static"
	r := preview.NewRollout(time.Minute)
	r.Start(&g.Members[1])
	got := r.Reports(g)
	want := protocol.Rollout{Revision: "new", Proven: true, Patience: time.Minute}
	if len(got) != 1 || got["b"] != want {
		t.Errorf("Reports = %+v, want only b with %+v", got, want)
	}
}

func TestStoppingMemberWaitsAThirdOfCloseTimeout(t *testing.T) {
	r := preview.NewRollout(time.Minute)
	r.Stop("a")
	r.Stop("b")
	r.Note(&round.Decision{Roles: map[string]protocol.Succession{"a": {Role: protocol.RoleAwaitsSuccessor}}})
	if a, b := r.AwaitsSuccessor("a"), r.AwaitsSuccessor("b"); !a || b {
		t.Errorf("AwaitsSuccessor = %v for a and %v for b, want only a to wait", a, b)
	}
	for _, step := range []struct {
		to, patience time.Duration
		rejoins      bool
	}{{15 * time.Second, 5 * time.Second, false}, {time.Hour, 0, true}} {
		rejoins := r.Advance(step.to)
		if rejoins != step.rejoins {
			t.Errorf("Advance(%v) = %v, want %v", step.to, rejoins, step.rejoins)
		}
		if got := r.Reports(newGroup())["a"].Patience; got != step.patience {
			t.Errorf("patience after Advance(%v) = %v, want %v", step.to, got, step.patience)
		}
	}
}
