package supervisor

import (
	"context"
	"slices"
)

// PluginName returns the name that the lock file lists.
func (a *Assignor) PluginName() string { return a.Supervisor.name }

// Pin pins the latest version. Calls go to that version while it is kept, and
// afterwards to the latest.
func (a *Assignor) Pin() (version string, signals []string, pin func(context.Context) context.Context) {
	version, _, _ = a.PolicyVersion()
	pin = func(ctx context.Context) context.Context { return a.Supervisor.pin(ctx, version) }
	pinned := pin(context.Background())
	return version, slices.Clone(a.Supervisor.description(pinned).signals), pin
}

// Hooks reports which hooks the kept version has.
func (a *Assignor) Hooks() (userData, onAssignment bool) {
	described := a.Supervisor.description(a.pinKept(context.Background()))
	return described.userData, described.onAssignment
}
