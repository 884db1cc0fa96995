package host

import (
	"cmp"
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

func (a *Adapter) description() *protocol.UserData {
	return &protocol.UserData{
		Labels: a.settings.Labels, Capacity: a.settings.Capacity, Rack: a.settings.Rack,
		Conversion: protocol.Conversions[a.settings.Conversion],
	}
}

// A Joining is what a client knows of a join.
type Joining struct {
	Topics []string
	// Undated says that the subscription lacks the generation, which a leader
	// without access to it needs from the members.
	Undated bool
	// Asked says that the member has given up its partitions to start a
	// rebalance. The broker starts none for a follower's join that equals its last.
	Asked bool
	// Shared says that several members use the adapter, and that the client does
	// not say which is joining. Siblings has the last assignments of those that
	// may subscribe to these topics.
	Shared   bool
	Siblings []protocol.Sibling
}

// JoinData returns the user data for the member's next subscription. It logs and
// omits any part that cannot be encoded.
func (a *Adapter) JoinData(j Joining) []byte {
	a.joining.Store(true)
	a.watch.Load().Joining()
	collector := a.opts.Collector
	if collector != nil {
		collector.Joining()
	}

	topics := slices.Sorted(slices.Values(j.Topics))
	a.mu.Lock()
	a.topics = topics
	last := a.previous
	a.mu.Unlock()
	if j.Shared {
		last.Partitions = nil
	}
	if len(j.Siblings) == 1 {
		last = protocol.Previous{Generation: j.Siblings[0].Generation, Partitions: j.Siblings[0].Partitions}
	}

	// Java's sticky format has room only for the last assignment.
	if a.Name() == protocol.StickyName {
		if last.Generation == strategy.NoGeneration || j.Shared && len(j.Siblings) != 1 && !j.Undated {
			return nil
		}
		data, err := protocol.AppendSticky(nil, last.Partitions, last.Generation)
		a.Skipped("owned partitions", err)
		return data
	}

	envelope := a.description()
	envelope.Assignor = a.assignorData(topics)
	SetPolicy(envelope, a.watch.Load())
	data, _ := envelope.AppendBinary(nil) // cannot fail, as each field was checked
	extend := func(part string) {
		extended, err := envelope.AppendBinary(nil)
		a.Skipped(part, err)
		if err == nil {
			data = extended
		}
	}

	envelope.Reassign = j.Asked
	if collector != nil && slices.Contains(a.Signals(a.watch.Load()), strategy.SignalUptime) {
		envelope.Started = a.started
	}

	// A member that owns nothing when it joins reports its last assignment in the
	// user data.
	if a.Cooperative() && !a.settings.Eager && !j.Asked {
		last.Partitions, j.Siblings = nil, nil
	}
	const others = 4 + 5 + 13 // the generation, and the items of Reassign and Started
	last.Partitions = protocol.Fit(last.Partitions, protocol.MaxUserData-len(data)-others)
	if len(last.Partitions) > 0 || last.Generation != strategy.NoGeneration && (j.Undated || j.Asked) {
		envelope.Previous = &last
	}
	extend("previous partitions")

	if len(j.Siblings) > 0 {
		envelope.Siblings = j.Siblings
		extend("previous partitions of the members with the same topics")
	}
	return data
}

// assignorData returns the latest data that the UserData hook has supplied. If
// the hook fails or is late, that is the result of an earlier call.
func (a *Adapter) assignorData(topics []string) []byte {
	a.refreshAssignorData(topics)

	a.mu.Lock()
	defer a.mu.Unlock()
	return a.supplied
}

// refreshAssignorData calls the UserData hook. No group waits for a first join,
// so that one also waits for the plugin's start.
func (a *Adapter) refreshAssignorData(topics []string) {
	first := a.starting.Swap(false)
	if first {
		_, err := a.StartSupplier(context.Background())
		if err != nil {
			a.Skipped("assignor", err)
			return
		}
	}

	if a.opts.Hooks.Hangs() { // the result would come too late for this join
		return
	}

	// A result that comes after the timeout serves a later join.
	done := a.opts.Hooks.Add("UserData", func() { a.UserData(slices.Clone(topics), a.SetAssignorData) })
	a.opts.Hooks.Await(done)
}

// SetAssignorData sets the data that joins send until the UserData hook
// supplies other data. It refuses data that is too large.
func (a *Adapter) SetAssignorData(data []byte) error {
	envelope := a.description()
	envelope.Assignor = data
	if _, err := envelope.AppendBinary(nil); err != nil {
		return err
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.supplied = data
	return nil
}

// SetPolicy adds the version that a watch reports to a member's user data, if
// it fits. The watch may be nil.
func SetPolicy(u *protocol.UserData, watch *edit.Watch) {
	u.Policy = watch.Reported()
	if !u.Fits(u.Assignor) {
		u.Policy = ""
	}
}

// OnAssignment records the member's assignment and notifies the assignor.
func (a *Adapter) OnAssignment(generation int32, topics map[string][]int32, userData []byte) {
	if a.joining.Load() {
		a.SetLead(nil)
	}

	r := strategy.Received{Generation: generation, Partitions: partitionlist.FromMap(topics), UserData: userData}
	if c := a.client.Load(); c != nil {
		r.Group = c.Group
		if c.Member != nil {
			r.Member, r.Generation = c.Member()
		}
	}

	a.mu.Lock()
	subscribed := a.topics
	// Store a separate copy, because the assignor may modify r.Partitions.
	a.previous = protocol.Previous{Generation: generation, Partitions: partitionlist.FromMap(topics)}
	a.mu.Unlock()

	a.opts.Hooks.Await(a.Notify(r))
	a.restart.Do(func() { a.checkRestart(subscribed, userData) })
}

// Previous returns the member's last assignment, which must not be changed.
func (a *Adapter) Previous() protocol.Previous {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.previous
}

// SetGeneration supplies the generation of the last assignment, if
// [Adapter.OnAssignment] was called without a generation. Only the first call
// after each assignment has an effect.
func (a *Adapter) SetGeneration(generation int32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.previous.Generation == strategy.NoGeneration && len(a.previous.Partitions) > 0 {
		a.previous.Generation = generation
	}
}

// checkRestart starts a rebalance, or warns, if the member's first assignment
// may be based on outdated settings. The broker gives a restarted static member
// its old assignment without asking the leader.
func (a *Adapter) checkRestart(topics []string, userData []byte) {
	c, self := cmp.Or(a.client.Load(), &Client{}), a.description()
	changed := protocol.Contradicts(userData, topics, c.Rack, self) ||
		c.Static && protocol.Unconfirmed(userData, self) ||
		userData != nil && len(userData) == 0 && self.Conversion == protocol.ConversionAllowed

	switch {
	case !changed || a.Name() == protocol.StickyName:
	case c.Rebalance != nil:
		c.Rebalance(membership.MemberChanged, "the static member has restarted with other settings")
	default:
		a.Logger().Warn("this static member may have restarted with other labels, capacity, rack or topics; "+
			"they apply at the next rebalance", "assignor", a.Name(), "fix", a.settings.Fix)
	}
}
