package leader

import (
	"errors"
	"testing"

	"github.com/assignkit/assignkit/internal/group/policy"
)

// A follower must not ask the coordinator for each assignor that it merely offers.
func TestUnusedAssignorHasNoGroup(t *testing.T) {
	p := &Planner{watches: map[string]*policy.Watch{"used": {}, "offered": {}}}
	p.current.Store(p.watches["used"])
	_, err := p.describe(t.Context(), "offered")
	if !errors.Is(err, policy.ErrNoGroup) {
		t.Errorf("describe returned %v, want ErrNoGroup", err)
	}
}
