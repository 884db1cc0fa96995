package leader

import (
	"slices"

	"github.com/IBM/sarama"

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

// UserData collects each assignor's user data for the next JoinGroup, and
// passes it to done on another goroutine. It skips the hooks if wanted returns
// false when their turn comes.
//
// A refresh leaves out a plugin that was upgraded since the last other call.
// The new version has heard no assignment, and its data has passed no dry run.
func (p *Planner) UserData(refresh bool, wanted func() bool, done func(UserData)) {
	suppliers := make([]supplier, len(p.hosts))
	collect := func() {
		if wanted() {
			done(p.collectUserData(refresh, suppliers))
		}
	}

	ctx := p.pluginContext
	if ctx == nil {
		p.hooks.Add("UserData", collect)
		return
	}

	go func() { // in the queue, a slow start would count as a hang, and delay an OnAssignment
		for i, h := range p.hosts {
			suppliers[i].version, suppliers[i].err = h.StartSupplier(ctx)
		}
		if ctx.Err() == nil {
			p.hooks.Add("UserData", collect)
		}
	}()
}

// HookHangs reports whether a hook has exceeded [HookTimeout], and holds up the
// later ones.
func (p *Planner) HookHangs() bool { return p.hooks.Hangs() }

// A supplier is the result of a host's StartSupplier.
type supplier struct {
	version string
	err     error
}

// collectUserData asks the assignors whose plugins have not failed to start.
func (p *Planner) collectUserData(refresh bool, suppliers []supplier) UserData {
	if !refresh {
		p.suppliers = suppliers
	}

	all := UserData{ByName: map[string][]byte{}}
	for i, h := range p.hosts {
		h.Guard("getting an assignor's user data", func() error {
			all.Changing = all.Changing || hasChangingData(h.Chain)
			return suppliers[i].err
		})
		if s := suppliers[i]; s.err == nil && s.version == p.suppliers[i].version {
			h.UserData(p.opts.Topics.Subscribed(), func(data []byte) error {
				all.ByName[h.Name()] = data
				return nil
			})
		}
		if slices.Contains(h.Signals(h.watch), strategy.SignalUptime) {
			all.Uptime = append(all.Uptime, h.Name())
		}
	}
	return all
}

// hasChangingData reports whether an assignor's user data can change between
// assignments.
func hasChangingData(a strategy.Assignor) bool {
	provider, _ := strategy.As[strategy.UserDataProvider](a)

	// The adapter of a Sarama strategy has hooks even if that has none.
	if traits := call.TraitsOf(provider); traits.ForeignName != "" {
		_, changing := traits.AssignsExactlyAs.(sarama.SubscriptionUserDataBalanceStrategy)
		return changing
	}
	changing, _ := describe.HasHooks(a)
	return changing
}

// Notify passes the member's assignment to the assignor's OnAssignment hook.
// The returned function waits until the hook returns or times out.
func (p *Planner) Notify(assignorName string, r strategy.Received) (await func()) {
	h := p.byName[assignorName]
	if h == nil {
		return func() {}
	}

	r.Group = p.opts.Group
	done := h.Notify(r)
	return func() { p.hooks.Await(done) }
}
