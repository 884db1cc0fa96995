package leader

import (
	"errors"
	"testing"

	"github.com/assignkit/assignkit/internal/host/edit"
)

// A follower must not ask the coordinator for each assignor that it merely offers.
func TestUnusedAssignorHasNoGroup(t *testing.T) {
	p := &Planner{}
	p.current.Store(&edit.Watch{})

	_, err := p.describe(t.Context(), &hosted{watch: &edit.Watch{}})

	if !errors.Is(err, edit.ErrNoGroup) {
		t.Errorf("describe returned %v, want ErrNoGroup", err)
	}
}
