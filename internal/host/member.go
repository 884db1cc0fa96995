package host

import (
	"context"
	"errors"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// HasPlugins reports whether the assignor or a fallback uses a plugin.
func (h *Host) HasPlugins() bool { return len(h.Chain.Plugins()) > 0 }

// StartPlugins starts the plugins and waits for them, so that a broken one
// shows before the member leads. Those that fail go on trying in the
// background. usable is false if every link (the assignor and each fallback)
// has a plugin that has failed.
func (h *Host) StartPlugins(ctx context.Context) (usable bool, _ error) {
	var errs []error
	for _, link := range h.Chain.Links {
		err := start(ctx, link.Plugins())
		usable = usable || err == nil
		errs = append(errs, err)
	}
	return usable, errors.Join(errs...)
}

// StartFirst is like StartPlugins, without the fallbacks.
func (h *Host) StartFirst(ctx context.Context) error { return start(ctx, h.Chain.Links[0].Plugins()) }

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
	h.opts.Log().Warn("starting a plugin failed; retrying", "assignor", h.Name(), "as_leader", effect, "error", err)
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

// StartSupplier starts the plugin that supplies the user data, if any, and
// waits for it. A hook's time limit then need not cover the start. It returns
// the plugin's version.
func (h *Host) StartSupplier(ctx context.Context) (version string, err error) {
	plugin := describe.PluginOf(h.Chain)
	if plugin == nil {
		return "", nil
	}
	if supplies, _ := plugin.Hooks(); !supplies {
		return "", nil
	}
	return plugin.StartSupplier(ctx)
}

// UserData calls that hook, and passes its data to keep. It logs an error of
// either. Call it from the queue of hooks, as a member's hooks must not
// overlap.
func (h *Host) UserData(topics []string, keep func([]byte) error) {
	h.Guard("getting an assignor's user data", func() error {
		// The configured data is only for an assignor without the hook. One
		// with the hook would mistake those bytes for its own.
		if len(h.opts.UserData) > 0 {
			if own, _ := describe.HasHooks(h.Chain); !own {
				return keep(h.opts.UserData)
			}
		}

		data, err := describe.JoinData(h.Chain, topics)
		if err != nil {
			return err
		}
		return keep(data)
	})
}

// Notify queues the assignor's OnAssignment hook, and returns a channel that is
// closed once the hook has run or the queue has dropped it.
//
// r has the whole user data of the SyncGroup response. The hook gets only the
// part that the leader's assignor wrote, without the host's own fields. If the
// data is malformed, the hook runs with none, as it must still learn the
// member's partitions.
func (h *Host) Notify(r strategy.Received) (done <-chan struct{}) {
	var err error
	r.UserData, err = h.Format.ReceivedData(r.UserData)
	if err != nil {
		h.opts.Log().Warn("decoding the assignment's user data failed", "assignor", h.Name(), "error", err)
	}

	return h.opts.Hooks.Add("OnAssignment", func() {
		h.Guard("notifying an assignor", func() error {
			describe.Notify(h.Chain, r)
			return nil
		})
	})
}
