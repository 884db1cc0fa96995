package adapter

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

func (h *Host) description() *protocol.UserData {
	return &protocol.UserData{
		Labels: h.opts.Labels, Capacity: h.opts.Capacity, Rack: h.opts.Rack,
		Conversion: protocol.Conversions[h.opts.Conversion],
	}
}

// UserData returns the user data for the member's next subscription. It logs
// and omits any part that cannot be encoded.
func (h *Host) UserData(topics []string) []byte {
	h.mu.Lock()
	last := h.previous
	h.mu.Unlock()
	return h.userData(topics, last)
}

func (h *Host) userData(topics []string, last protocol.Previous) []byte {
	h.watch.Load().Joining()
	topics = slices.Sorted(slices.Values(topics))

	h.mu.Lock()
	h.topics = topics
	h.mu.Unlock()

	// Java's sticky format has room only for the last assignment.
	if h.name == protocol.StickyName {
		if last.Generation == strategy.NoGeneration {
			return nil
		}
		data, err := protocol.AppendSticky(nil, last.Partitions, last.Generation)
		h.Skipped("owned partitions", err)
		return data
	}

	envelope := h.description()
	envelope.Assignor = h.assignorData(topics)
	SetPolicy(envelope, h.watch.Load())
	data, _ := envelope.AppendBinary(nil) // cannot fail, as each field was checked

	if h.Cooperative() && !h.opts.Eager {
		return data
	}

	// An eager member owns nothing when it joins, so report its last assignment
	// in the user data. Its generation takes 4 bytes.
	last.Partitions = protocol.Fit(last.Partitions, protocol.MaxUserData-len(data)-4)
	switch {
	case len(last.Partitions) > 0:
		envelope.Previous = &last
	case h.outdated.Load():
		envelope.Reassign = true // the broker would not rebalance for a join that equals the last
	default:
		return data
	}
	data, err := envelope.AppendBinary(data[:0])
	h.Skipped("previous partitions", err)
	return data
}

// assignorData returns the latest data that the UserData hook has supplied. If
// the hook fails or is late, that is the result of an earlier call.
func (h *Host) assignorData(topics []string) []byte {
	h.refreshAssignorData(topics)

	h.mu.Lock()
	defer h.mu.Unlock()
	return h.supplied
}

// refreshAssignorData calls the UserData hook. No group waits for a first join,
// so that one also waits for the plugin's start.
func (h *Host) refreshAssignorData(topics []string) {
	first := h.starting.Swap(false)
	if first {
		_, err := h.core.StartSupplier(context.Background())
		if err != nil {
			h.Skipped("assignor", err)
			return
		}
	}

	if h.hooks.Hangs() { // the result would come too late for this join
		return
	}

	// A result that comes after the timeout serves a later join.
	done := h.hooks.Add("UserData", func() { h.core.UserData(slices.Clone(topics), h.SetAssignorData) })
	h.hooks.Await(done)
}

// SetAssignorData sets the data that joins send until the UserData hook
// supplies other data. It refuses data that is too large.
func (h *Host) SetAssignorData(data []byte) error {
	envelope := h.description()
	envelope.Assignor = data
	if _, err := envelope.AppendBinary(nil); err != nil {
		return err
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.supplied = data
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
func (h *Host) OnAssignment(generation int32, topics map[string][]int32, userData []byte) {
	h.watch.Load().Synced()
	h.outdated.Store(false)

	r := strategy.Received{Generation: generation, Partitions: partitionlist.FromMap(topics), UserData: userData}
	if c := h.client.Load(); c != nil {
		r.Group = c.Group
		if c.Member != nil {
			r.Member, r.Generation = c.Member()
		}
	}

	h.mu.Lock()
	subscribed := h.topics
	// Store a separate copy, because the assignor may modify r.Partitions.
	h.previous = protocol.Previous{Generation: generation, Partitions: partitionlist.FromMap(topics)}
	h.mu.Unlock()

	h.hooks.Await(h.core.Notify(r))
	h.restart.Do(func() { h.checkRestart(subscribed, userData) })
}

// SetGeneration supplies the generation of the last assignment, if
// [Host.OnAssignment] was called without a generation. Only the first call
// after each assignment has an effect.
func (h *Host) SetGeneration(generation int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.previous.Generation == strategy.NoGeneration && len(h.previous.Partitions) > 0 {
		h.previous.Generation = generation
	}
}
