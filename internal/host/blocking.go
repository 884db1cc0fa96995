package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// ErrSticky means that labels or a capacity are set under the protocol name
// "sticky", whose user data cannot carry them.
var ErrSticky = errors.New(`an assignor named "sticky" cannot send labels or a capacity to the group's leader; ` +
	"use another assignor, such as sticky?cooperative, or strategy.Cooperative(sticky.Assignor{}) in Go")

// NewBlocking returns a member for another Kafka client, which runs the classic
// group protocol itself and calls an assignor in between. It refuses settings
// that no join could carry, and signals that the member can never measure.
//
// The member writes the same user data as a consumer.Consumer, so the clients
// can share a group, and any of them can lead it. As leader, it respects the
// members' labels, capacities, draining flags and hand-overs in progress, but
// does not announce or postpone moves.
func NewBlocking(o Options, assignors ...strategy.Assignor) (*Member, error) {
	switch _, known := protocol.Conversions[cmp.Or(o.Conversion, "auto")]; {
	case slices.Contains(assignors, nil):
		return nil, errors.New("the assignor is nil")
	case !known:
		return nil, fmt.Errorf(`invalid Conversion %q; use "auto", "allow" or "refuse"`, o.Conversion)
	case o.Timeout < 0:
		return nil, fmt.Errorf("the timeout %v is negative", o.Timeout)
	}

	m := NewMember(context.Background(), assignors, o)
	for _, h := range m.Hosts {
		if err := cmp.Or(h.checkSettings(), h.checkSignals(h.Signals(nil))); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// checkSettings checks the labels, capacity and rack once, so that no join fails
// on them.
func (h *Host) checkSettings() error {
	self := h.Member.description()
	switch {
	case h.Name() != protocol.StickyName:
		_, err := self.AppendBinary(nil)
		return errors.Unwrap(err) // without the encoder's prefix
	// The broker converts no group whose assignments have user data, as those
	// of "sticky" do.
	case self.Conversion == protocol.ConversionAllowed:
		return errors.New(`the protocol name "sticky" cannot allow conversion; use sticky?cooperative`)
	case len(self.Labels) > 0 || self.Capacity > 1:
		return ErrSticky
	}
	return nil
}

// description returns the fields of the user data that never change.
func (m *Member) description() protocol.UserData {
	o := &m.opts
	return protocol.UserData{
		Labels: o.Labels, Capacity: o.Capacity, Rack: o.Rack, Conversion: protocol.Conversions[o.Conversion],
	}
}

// Skipped logs that err caused a part of the user data to be left out. It does
// nothing if err is nil.
func (h *Host) Skipped(part string, err error) {
	if err != nil {
		h.Logger().Warn("skipping invalid user data", "part", part, "error", err)
	}
}
