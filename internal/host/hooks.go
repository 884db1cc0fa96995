package host

import (
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// UserData is what the assignors add to a JoinGroup request.
type UserData struct {
	ByName   map[string][]byte // lacks the assignors that have failed
	Changing bool              // an assignor's data can change between assignments
	Uptime   []string          // the assignors that use [strategy.SignalUptime]
}

// A supplier is the result of a host's startSupplier.
type supplier struct {
	version string
	err     error
}

// RequestUserData collects each assignor's user data for the next JoinGroup, and
// passes it to done on another goroutine. It skips the hooks if wanted returns
// false when their turn comes.
//
// A refresh leaves out a plugin that was upgraded since the last other call.
// The new version has heard no assignment, and its data has passed no dry run.
func (m *Member) RequestUserData(refresh bool, wanted func() bool, topics func() []string, done func(UserData)) {
	suppliers := make([]supplier, len(m.Hosts))
	collect := func() {
		if wanted() {
			done(m.collectUserData(topics(), refresh, suppliers))
		}
	}

	ctx := m.pluginContext
	if ctx == nil {
		m.hooks.Add("UserData", collect)
		return
	}

	go func() { // in the queue, a slow start would count as a hang, and delay an OnAssignment
		for i, h := range m.Hosts {
			suppliers[i].version, suppliers[i].err = h.startSupplier(ctx)
		}
		if ctx.Err() == nil {
			m.hooks.Add("UserData", collect)
		}
	}()
}

// HookHangs reports whether a hook has exceeded [Options.HookTimeout], and holds
// up the later ones.
func (m *Member) HookHangs() bool { return m.hooks.Hangs() }

// AwaitHook waits until the hook of [Host.Notify] has returned, or one hangs.
func (m *Member) AwaitHook(done <-chan struct{}) { m.hooks.Await(done) }

// collectUserData asks the assignors whose plugins have not failed to start.
func (m *Member) collectUserData(topics []string, refresh bool, suppliers []supplier) UserData {
	if !refresh {
		m.suppliers = suppliers
	}

	all := UserData{ByName: map[string][]byte{}}
	for i, h := range m.Hosts {
		h.Guard("getting an assignor's user data", func() error {
			all.Changing = all.Changing || hasChangingData(h.Chain)
			return suppliers[i].err
		})
		if s := suppliers[i]; s.err == nil && s.version == m.suppliers[i].version {
			h.userData(topics, func(data []byte) error {
				all.ByName[h.Name()] = data
				return nil
			})
		}
		if h.usesUptime() {
			all.Uptime = append(all.Uptime, h.Name())
		}
	}
	return all
}

// usesUptime reports whether the member must send its start time.
func (h *Host) usesUptime() bool {
	return h.Member.collector != nil && slices.Contains(h.Signals(h.Watch()), strategy.SignalUptime)
}

// hasChangingData reports whether an assignor's user data can change between
// assignments.
func hasChangingData(a strategy.Assignor) bool {
	provider, _ := strategy.As[strategy.UserDataProvider](a)

	// The adapter of a Sarama strategy has hooks even if that strategy has none.
	if traits := call.TraitsOf(provider); traits.ForeignName != "" {
		_, changing := traits.AssignsExactlyAs.(saramaSupplier)
		return changing
	}
	changing, _ := describe.HasHooks(a)
	return changing
}

// A saramaSupplier has the method of Sarama's strategies that send user data.
// This package must not import Sarama.
type saramaSupplier interface {
	SubscriptionUserData(topics []string) ([]byte, error)
}

// userData calls the UserData hook, and passes its data to keep. It logs an
// error of either. Call it from the queue of hooks, because a member's hooks
// must not overlap.
func (h *Host) userData(topics []string, keep func([]byte) error) {
	h.Guard("getting an assignor's user data", func() error {
		// The configured data is only for an assignor without the hook. One
		// with the hook would mistake those bytes for its own.
		if len(h.Member.opts.UserData) > 0 {
			if own, _ := describe.HasHooks(h.Chain); !own {
				return keep(h.Member.opts.UserData)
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
	if c := h.Member.client.Load(); c != nil {
		r.Group = c.Group
	}

	var err error
	r.UserData, err = h.Format.ReceivedData(r.UserData)
	if err != nil {
		h.Logger().Warn("decoding the assignment's user data failed", "error", err)
	}

	return h.hooks.Add("OnAssignment", func() {
		h.Contain("notifying an assignor", func() { describe.Notify(h.Chain, r) })
	})
}
