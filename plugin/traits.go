package plugin

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
)

// HostTraits is for this module's own use.
func (a *Assignor) HostTraits() call.Traits {
	return call.Traits{Policy: forHosts{a}, Plugin: forHosts{a}}
}

// forHosts adds the methods that only hosts call.
type forHosts struct{ *Assignor }

// Pin pins the latest version. Calls go to that version while it is kept, and
// afterwards to the latest.
func (h forHosts) Pin() (version string, signals []string, pin func(context.Context) context.Context) {
	version, _, _ = h.PolicyVersion()
	pin = func(ctx context.Context) context.Context { return h.supervisor.pin(ctx, version) }
	pinned := pin(context.Background())
	return version, slices.Clone(h.supervisor.description(pinned).signals), pin
}

func (h forHosts) Keep(version string) (release func(), found bool) { return h.keep(version) }

func (h forHosts) StartSupplier(ctx context.Context) (version string, err error) {
	return h.startSupplier(ctx)
}

func (h forHosts) Hooks() (userData, onAssignment bool) {
	described := h.supervisor.description(h.pinKept(context.Background()))
	return described.userData, described.onAssignment
}
