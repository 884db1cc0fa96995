package diagnose

import (
	"context"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// Notify is [describe.Notify] for checks and previews. A plugin gets the call
// in the background, so Notify waits for that and returns its error.
func Notify(ctx context.Context, a strategy.Assignor, r strategy.Received) error {
	describe.Notify(a, r)
	if plugin := describe.PluginOf(a); plugin != nil {
		return plugin.Flush(ctx)
	}
	return nil
}
