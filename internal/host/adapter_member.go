package host

import (
	"cmp"
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// description returns the fields of the user data that never change.
func (a *Adapter) description() *protocol.UserData {
	return &protocol.UserData{
		Labels: a.settings.Labels, Capacity: a.settings.Capacity, Rack: a.settings.Rack,
		Conversion: protocol.Conversions[a.settings.Conversion],
	}
}

// A Joining is what a client knows of a join.
type Joining struct {
	Topics []string
	// Undated asks for the generation in the user data, as the subscription
	// lacks it. A leader whose client does not reveal the generation derives it
	// from those of the members.
	Undated bool
	// Asked says that the member has given up its partitions to start a
	// rebalance. Its join must then differ from its last, or the broker starts
	// none for a follower.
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
	// A rebalance begins, so the dry runs on the stable group end. If this
	// member leads it, Assign clears the flag.
	a.joining.Store(true)
	a.watch.Load().Joining()
	if c := a.opts.Collector; c != nil {
		c.Joining()
	}

	j.Topics = slices.Sorted(slices.Values(j.Topics))
	a.mu.Lock()
	a.topics = j.Topics
	last := a.previous
	a.mu.Unlock()

	// A shared adapter's last assignment may be another member's. Siblings are
	// the sharing members that may be joining, so the one that joins is known
	// only if there is a single sibling.
	if j.Shared {
		last.Partitions = nil
	}
	if len(j.Siblings) == 1 {
		last = protocol.Previous{Generation: j.Siblings[0].Generation, Partitions: j.Siblings[0].Partitions}
	}

	if a.Name() == protocol.StickyName {
		return a.stickyData(j, last)
	}
	return a.envelopeData(j, last)
}

// stickyData encodes Java's sticky format, which has room only for the last
// assignment and its generation.
func (a *Adapter) stickyData(j Joining, last protocol.Previous) []byte {
	// A new member has nothing to report. If it is unknown which member joins,
	// only the generation is left, which is sent on request.
	if last.Generation == strategy.NoGeneration || j.Shared && len(j.Siblings) != 1 && !j.Undated {
		return nil
	}

	data, err := protocol.AppendSticky(nil, last.Partitions, last.Generation)
	a.Skipped("owned partitions", err)
	return data
}

// envelopeData encodes a [protocol.UserData], the envelope that holds the
// host's fields and the assignor's data. The member's settings and the
// assignor's data always fit. The rest is added in two steps, and one that
// exceeds the size limit is left out, so that the member can still join.
func (a *Adapter) envelopeData(j Joining, last protocol.Previous) []byte {
	envelope := a.description()
	envelope.Assignor = a.assignorData(j.Topics)
	SetPolicy(envelope, a.watch.Load())
	data, _ := envelope.AppendBinary(nil) // cannot fail, as each field was checked
	extend := func(part string) {
		extended, err := envelope.AppendBinary(nil)
		a.Skipped(part, err)
		if err == nil {
			data = extended
		}
	}

	// Reassign makes the leader take the assignor's present result, even while
	// earlier moves are under way. From Started, it derives the uptime signal.
	envelope.Reassign = j.Asked
	if a.opts.Collector != nil && slices.Contains(a.Signals(a.watch.Load()), strategy.SignalUptime) {
		envelope.Started = a.started
	}

	// A cooperative member's subscription lists what it owns. Any other has
	// revoked its partitions, and reports them here so that it can get them
	// back.
	if a.Cooperative() && !a.settings.Eager && !j.Asked {
		last.Partitions, j.Siblings = nil, nil
	}

	// The list is only a hint, so it is cut to fit. Without partitions, the
	// generation goes alone if it is wanted; see [Joining].
	const others = 4 + 5 + 13 // the bytes of the generation, Reassign and Started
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

// refreshAssignorData calls the UserData hook, and waits for it until the
// timeout. The first join after Start also waits for the plugin to start, which
// may take longer than a hook may. No group is waiting for the member yet. If
// the start fails, the member joins with the data that it has.
func (a *Adapter) refreshAssignorData(topics []string) {
	if a.starting.Swap(false) {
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
// supplies other data. It refuses data that is too large beside the member's
// settings, so that no join fails on it.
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
	// JoinData has set the flag, and Assign would have cleared it. So another
	// member has led.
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

	// Wait, as the hook must precede the application's callbacks.
	a.opts.Hooks.Await(a.Notify(r))

	// Only the first assignment can date from before a restart.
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
	// The assignment's user data either shows other settings, or has no
	// checksum of them. Empty data that is not nil says that the leader dropped
	// the checksum of a static member with settings; see [protocol.Conversion].
	changed := protocol.Contradicts(userData, topics, c.Rack, self) ||
		c.Static && protocol.Unconfirmed(userData, self) ||
		userData != nil && len(userData) == 0 && self.Conversion == protocol.ConversionAllowed

	switch {
	case !changed || a.Name() == protocol.StickyName: // that format carries neither settings nor a checksum
	case c.Rebalance != nil:
		c.Rebalance(rejoin.MemberChanged, "the static member has restarted with other settings")
	default:
		a.Logger().Warn("this static member may have restarted with other labels, capacity, rack or topics; "+
			"they apply at the next rebalance", "assignor", a.Name(), "fix", a.settings.Fix)
	}
}
