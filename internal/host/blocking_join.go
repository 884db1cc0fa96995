package host

import (
	"cmp"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A joinState is what a host of [NewBlocking] remembers between joins. The
// consumer has the same in its state machine.
type joinState struct {
	restart sync.Once // runs checkRestart after the first assignment

	mu       sync.Mutex        // guards the fields below
	topics   []string          // subscribed topics at the last join, sorted
	previous protocol.Previous // the member's last assignment
	supplied []byte            // the latest valid result of the UserData hook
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
	// Shared says that several members use the host, and that the client does
	// not say which is joining. Siblings has the last assignments of those that
	// may subscribe to these topics.
	Shared   bool
	Siblings []protocol.Sibling
}

// JoinData calls [Member.Joining], and returns the user data for the member's
// next subscription. It logs and omits any part that cannot be encoded.
func (h *Host) JoinData(j Joining) []byte {
	h.Member.Joining()

	j.Topics = slices.Sorted(slices.Values(j.Topics))
	h.joins.mu.Lock()
	h.joins.topics = j.Topics
	last := h.joins.previous
	h.joins.mu.Unlock()

	// A shared host's last assignment may be another member's. Siblings are the
	// sharing members that may be joining, so the one that joins is known only
	// if there is a single sibling.
	switch {
	case len(j.Siblings) == 1:
		last = protocol.Previous{Generation: j.Siblings[0].Generation, Partitions: j.Siblings[0].Partitions}
	case j.Shared && !j.Undated && h.Name() == protocol.StickyName: // that format would send the generation anyway
		last = protocol.Previous{Generation: strategy.NoGeneration}
	case j.Shared:
		last.Partitions = nil
	}

	joiner := protocol.Joiner{Name: h.Name(), Previous: last}
	if h.Name() != protocol.StickyName {
		h.fillEnvelope(&joiner, j)
	}

	data, err := joiner.UserData()
	if err != nil && len(joiner.Siblings) > 0 {
		h.Skipped("previous partitions of the members with the same topics", err)
		joiner.Siblings = nil
		data, err = joiner.UserData()
	}
	h.Skipped("previous partitions", err)
	return data
}

// fillEnvelope sets the fields for which Java's sticky format has no room.
func (h *Host) fillEnvelope(joiner *protocol.Joiner, j Joining) {
	joiner.Self = h.Member.description()
	joiner.Self.Assignor = h.AssignorData(j.Topics)
	joiner.Self.Policy = h.Watch().Reported()
	if h.usesUptime() {
		joiner.Self.Started = h.Member.started
	}

	// Reassign makes the leader take the assignor's present result, even while
	// earlier moves are under way.
	joiner.Self.Reassign = j.Asked
	joiner.Dated = j.Undated || j.Asked

	// A cooperative member's subscription lists what it owns. Any other has
	// revoked its partitions, and reports them here so that it can get them
	// back.
	if h.Cooperative && !h.Member.opts.Eager && !j.Asked {
		joiner.Previous.Partitions = nil
	} else {
		joiner.Siblings = j.Siblings
	}
}

// AssignorData calls the UserData hook, and waits for it until the timeout. If
// the hook fails or is late, it returns the result of an earlier call.
//
// The first join also waits for the plugin to start, which may take longer than
// a hook may. No group is waiting for the member yet.
func (h *Host) AssignorData(topics []string) []byte {
	var err error
	if h.starting.Load() {
		_, err = h.startSupplier(h.Member.pluginContext)
		h.Skipped("assignor", err)
	}

	// Behind a hook that hangs, the result would come too late for this join. A
	// result that comes after the timeout serves a later join.
	if err == nil && !h.hooks.Hangs() {
		h.hooks.Await(h.hooks.Add("UserData", func() { h.userData(slices.Clone(topics), h.SetAssignorData) }))
	}

	h.joins.mu.Lock()
	defer h.joins.mu.Unlock()
	return h.joins.supplied
}

// SetAssignorData sets the data that joins send until the UserData hook
// supplies other data. It refuses data that is too large beside the member's
// settings, so that no join fails on it.
func (h *Host) SetAssignorData(data []byte) error {
	envelope := h.Member.description()
	envelope.Assignor = data
	if _, err := envelope.AppendBinary(nil); err != nil {
		return err
	}

	h.joins.mu.Lock()
	defer h.joins.mu.Unlock()
	h.joins.supplied = data
	return nil
}

// OnAssignment records the member's assignment, and waits for [Host.Notify].
func (h *Host) OnAssignment(generation int32, topics map[string][]int32, userData []byte) {
	r := strategy.Received{Generation: generation, Partitions: partitionlist.FromMap(topics), UserData: userData}
	if c := h.Member.client.Load(); c != nil && c.Member != nil {
		r.Member, r.Generation = c.Member()
	}

	h.joins.mu.Lock()
	subscribed := h.joins.topics
	// Store a separate copy, because the assignor may modify r.Partitions.
	h.joins.previous = protocol.Previous{Generation: generation, Partitions: partitionlist.FromMap(topics)}
	h.joins.mu.Unlock()

	// Wait, as the hook must precede the application's callbacks.
	h.hooks.Await(h.Notify(r))

	// Only the first assignment can date from before a restart.
	h.joins.restart.Do(func() { h.checkRestart(r.Generation, subscribed, userData) })
}

// Previous returns the member's last assignment, which must not be changed.
func (h *Host) Previous() protocol.Previous {
	h.joins.mu.Lock()
	defer h.joins.mu.Unlock()
	return h.joins.previous
}

// SetGeneration supplies the generation of the last assignment, if
// [Host.OnAssignment] was called without a generation. Only the first call
// after each assignment has an effect.
func (h *Host) SetGeneration(generation int32) {
	h.joins.mu.Lock()
	defer h.joins.mu.Unlock()
	if h.joins.previous.Generation == strategy.NoGeneration && len(h.joins.previous.Partitions) > 0 {
		h.joins.previous.Generation = generation
	}
}

// checkRestart starts a rebalance, or warns, if the member's first assignment
// may be based on outdated settings. The broker gives a restarted static member
// its old assignment without asking the leader.
func (h *Host) checkRestart(generation int32, topics []string, userData []byte) {
	c, self := cmp.Or(h.Member.client.Load(), &Client{}), h.Member.description()
	// The assignment's user data either shows other settings, or has no
	// checksum of them. Empty data that is not nil says that the leader dropped
	// the checksum of a static member with settings; see [protocol.Conversion].
	changed := protocol.Contradicts(userData, topics, c.Rack, &self) ||
		c.Static && protocol.Unconfirmed(userData, &self) ||
		userData != nil && len(userData) == 0 && self.Conversion == protocol.ConversionAllowed

	switch {
	case !changed || h.Name() == protocol.StickyName: // that format carries neither settings nor a checksum
	case c.Rebalance != nil:
		c.Rebalance(generation, rejoin.MemberChanged, "the static member has restarted with other settings")
	default:
		h.Logger().Warn("this static member may have restarted with other labels, capacity, rack or topics; "+
			"they apply at the next rebalance", "fix", h.Member.opts.Fix)
	}
}
