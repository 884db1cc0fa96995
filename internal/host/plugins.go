package host

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// pluginCheckInterval is how often a member looks whether a failed plugin has
// started. The plugin's own backoff decides when it tries.
const pluginCheckInterval = time.Second

// ErrStarting says that a plugin's first start has not ended.
var ErrStarting = errors.New("the plugin is starting")

// StartPlugins starts the assignors' plugins in the background, so that a broken
// one shows before the member leads. Call it before the first join. Closing a
// plugin ends its start, and so does the end of ctx.
func (m *Member) StartPlugins(ctx context.Context) {
	for _, h := range m.Hosts {
		if len(h.Chain.Plugins()) == 0 {
			continue
		}

		m.pluginContext = ctx
		h.reportPlugins(ErrStarting)
		m.working.Go(func() { h.followStart(ctx) })

		if supplies, _ := describe.HasHooks(h.Chain); supplies {
			h.starting.Store(true)
			m.working.Go(func() {
				_, _ = h.startSupplier(ctx) // followStart reports a failure
				h.starting.Store(false)
				if m.opts.OnSupplier != nil {
					m.opts.OnSupplier()
				}
			})
		}
	}
}

// AwaitsSuppliers reports whether the first join must wait for the start of a
// plugin that supplies user data.
func (m *Member) AwaitsSuppliers() bool {
	return slices.ContainsFunc(m.Hosts, func(h *Host) bool { return h.starting.Load() })
}

// followStart starts the plugins, and reports their problems until the member
// could lead; see [Events.OnPluginProblem].
func (h *Host) followStart(ctx context.Context) {
	defer h.reportPlugins(nil)
	_, err := h.StartPlugins(ctx)
	if err == nil || ctx.Err() != nil {
		return
	}

	stalls := h.ReportStartFailure(ctx, err)
	for stalls && h.Member.opts.OnPluginProblem != nil {
		h.reportPlugins(err)
		if !wait.Sleep(ctx, pluginCheckInterval) {
			return
		}
		stalls = start(ctx, h.Chain.Links[0].Plugins()) != nil
	}
}

func (h *Host) reportPlugins(err error) {
	if report := h.Member.opts.OnPluginProblem; report != nil {
		report(h.Name(), err)
	}
}

// StartPlugins starts the host's plugins and waits for them. Those that fail go
// on trying in the background. usable is false if every link (the assignor and
// each fallback) has a plugin that has failed.
func (h *Host) StartPlugins(ctx context.Context) (usable bool, _ error) {
	var errs []error
	for _, link := range h.Chain.Links {
		err := start(ctx, link.Plugins())
		usable = usable || err == nil
		errs = append(errs, err)
	}
	return usable, errors.Join(errs...)
}

func start(ctx context.Context, plugins []call.Plugin) error {
	var errs []error
	for _, p := range plugins {
		errs = append(errs, p.Start(ctx))
	}
	return errors.Join(errs...)
}

// ReportStartFailure logs an error of [Host.StartPlugins]. It reports whether
// the member would now, as leader, give no partition a new owner.
func (h *Host) ReportStartFailure(ctx context.Context, err error) (stalls bool) {
	stalls = lacksConstraints(ctx, h.Chain.Links)
	effect := "a fallback assigns"
	if stalls {
		effect = "no partition gets a new owner; use a fallback that states constraints"
	}
	h.Logger().Warn("starting a plugin failed; retrying", "as_leader", effect, "error", err)
	return stalls
}

// lacksConstraints reports whether the first link is a plugin that cannot state
// its constraints, and no fallback has any. No member is then known to be
// eligible for a partition; see [strategy.FallbackAssignor.ConstrainedBy].
func lacksConstraints(ctx context.Context, links []describe.Link) bool {
	if len(links[0].Plugins()) == 0 {
		return false
	}

	// Constraints are stated for a group, and the member has none yet.
	t, err := strategy.Tabulate(&strategy.Group{
		Topics:  []strategy.Topic{{Name: "probe", Partitions: 1}},
		Members: []strategy.Member{{ID: "probe", Topics: []string{"probe"}}},
	})
	if err != nil {
		return false // unreachable, as the group is valid
	}

	_, err = round.ConstraintsOf(ctx, links[0].Assignor, t)
	return err != nil && !slices.ContainsFunc(links[1:], func(l describe.Link) bool {
		return round.StatesConstraints(ctx, l.Assignor, t)
	})
}

// startSupplier starts the plugin that supplies the user data, if any, and
// waits for it. A hook's time limit then need not cover the start. It returns
// the plugin's version.
func (h *Host) startSupplier(ctx context.Context) (version string, err error) {
	plugin := describe.PluginOf(h.Chain)
	if plugin == nil {
		return "", nil
	}
	if supplies, _ := plugin.Hooks(); !supplies {
		return "", nil
	}
	return plugin.StartSupplier(ctx)
}
