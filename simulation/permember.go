package simulation

import (
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

// PerMember wraps an assignor so that [Run] gives each member an instance of its
// own, as a live group does. Each member's hooks run on its instance, and Assign
// runs on the leader's. Run closes an instance when its member stops.
//
// The function create returns a new assignor with the name and protocol of a.
// It must not modify m, and concurrent runs call it concurrently. Apply
// PerMember around all wrappers that have hooks.
func PerMember(a strategy.Assignor, create func(m *strategy.Member) (strategy.Assignor, error)) strategy.Assignor {
	return &preview.PerMember{Assignor: a, New: create}
}
