package assignortest

import (
	"context"

	"github.com/assignkit/assignkit/internal/call"
)

// A Plugin makes an assignor look like a plugin to its host. The assignor
// returns [Plugin.Traits] from its method HostTraits.
type Plugin struct {
	OnStart  func(context.Context) error
	Supplier func() string // names the version that supplies user data; nil without hooks
}

// Traits returns the traits of an assignor that is this plugin.
func (p *Plugin) Traits() call.Traits { return call.Traits{Plugin: p} }

// PluginName implements [call.Plugin].
func (*Plugin) PluginName() string { return "test" }

// Start implements [call.Plugin].
func (p *Plugin) Start(ctx context.Context) error { return p.OnStart(ctx) }

// StartSupplier implements [call.Plugin].
func (p *Plugin) StartSupplier(ctx context.Context) (version string, err error) {
	return p.Supplier(), p.Start(ctx)
}

// Hooks implements [call.Plugin].
func (p *Plugin) Hooks() (userData, onAssignment bool) { return p.Supplier != nil, p.Supplier != nil }

// Flush implements [call.Plugin].
func (*Plugin) Flush(context.Context) error { return nil }

// Keep implements [call.Plugin].
func (*Plugin) Keep(string) (release func(), found bool) { return func() {}, true }
