package leader

import (
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/optional"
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
	suppliers := make([]supplier, len(p.names))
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
		for i, a := range p.opts.Assignors {
			suppliers[i].version, suppliers[i].err = policy.StartForUserData(ctx, a)
		}
		if ctx.Err() == nil {
			p.hooks.Add("UserData", collect)
		}
	}()
}

// HookHangs reports whether a hook has exceeded [HookTimeout], and holds up the
// later ones.
func (p *Planner) HookHangs() bool { return p.hooks.Hangs() }

// A supplier is the result of [policy.StartForUserData].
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
	for i, a := range p.opts.Assignors {
		name := p.names[i]
		p.opts.guard("getting an assignor's user data", name, func() error {
			all.Changing = all.Changing || hasChangingData(a)
			if s := suppliers[i]; s.err != nil || s.version != p.suppliers[i].version {
				return s.err
			}
			data, err := policy.JoinData(a, p.opts.Topics.Subscribed())
			if err == nil {
				all.ByName[name] = data
			}
			return err
		})
		if slices.Contains(p.opts.signalsOf(a, p.watches[name]), strategy.SignalUptime) {
			all.Uptime = append(all.Uptime, name)
		}
	}
	return all
}

// hasChangingData reports whether an assignor's user data can change between
// assignments.
func hasChangingData(a strategy.Assignor) bool {
	provider, _ := strategy.As[strategy.UserDataProvider](a)
	if adapted, ok := provider.(saramaAssignor); ok {
		_, changing := adapted.AssignsExactlyAs().(sarama.SubscriptionUserDataBalanceStrategy)
		return changing
	}
	changing, _ := policy.HasHooks(a)
	return changing
}

// A saramaAssignor adapts a Sarama strategy, and has hooks even if that has
// none.
type saramaAssignor interface {
	protocol.Foreign
	optional.TransparentWrapper
}

// Notify passes the member's assignment to the assignor's OnAssignment hook.
// The returned function waits until the hook returns or times out.
func (p *Planner) Notify(assignorName string, r strategy.Received) (await func()) {
	done := p.hooks.Add("OnAssignment", func() {
		assignor := p.assignors[assignorName]
		if assignor == nil {
			return
		}

		var err error
		r.Group = p.opts.Group
		r.UserData, err = p.formats[assignorName].ReceivedData(r.UserData)
		if err != nil {
			p.opts.Log.Warn("decoding the assignment's user data failed", "error", err)
		}

		p.opts.guard("notifying an assignor", assignorName, func() error {
			strategy.Notify(assignor, r)
			return nil
		})
	})
	return func() { p.hooks.Await(done) }
}
