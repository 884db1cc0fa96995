package faultsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// Depose elects another coordinator without notifying the current one. This
// simulates a fenced broker that keeps its client connections. The old
// coordinator responds from memory for the given duration, or until it tries to
// write to the log.
func (w *World) Depose(lasts time.Duration) {
	if w.leader < 0 {
		return
	}
	b := w.brokers[w.leader]
	incarnation := b.incarnation
	w.note("broker %d is deposed, and does not know", b.node)
	b.deposed, b.stale = true, nil
	if w.group != nil && w.serving() {
		b.stale, w.misled = w.group.Clone(), true
	}
	w.elect((b.node+1)%len(w.brokers), 50*time.Millisecond)
	w.at(w.now+lasts, func() {
		if b.incarnation == incarnation {
			b.resign()
		}
	})
}

// resign makes a replaced coordinator stop serving the group.
func (b *broker) resign() {
	if b.deposed {
		b.deposed = false
		b.step(coordinator.Resigned{})
	}
}

// failWrite simulates the failure of a replaced coordinator's write. The broker
// discards the new log records, responds with NOT_COORDINATOR and stops serving
// the group.
func (b *broker) failWrite(out *coordinator.Output) {
	b.deposed = false
	b.w.note("broker %d learns that it is deposed", b.node)
	out.Append = nil
	for i := range out.Replies {
		out.Replies[i].Body = notCoordinator(out.Replies[i].Body)
	}
	rest := b.machine.Step(b.w.now, coordinator.Resigned{})
	out.Replies = append(out.Replies, rest.Replies...)
	out.Wake = rest.Wake
}

// notCoordinator returns the NOT_COORDINATOR response that replaces body.
func notCoordinator(body wire.Reply) wire.Reply {
	const code = wire.NotCoordinator
	switch r := body.(type) {
	case wire.JoinReply:
		return wire.JoinReply{Code: code, MemberID: r.MemberID}
	case wire.SyncReply:
		return wire.SyncReply{Code: code}
	case wire.HeartbeatReply:
		return wire.HeartbeatReply{Code: code}
	case wire.LeaveReply:
		return wire.LeaveReply{Code: code}
	case wire.CommitReply:
		return wire.CommitReply{Codes: slices.Repeat([]wire.Code{code}, len(r.Codes))}
	}
	panic(fmt.Sprintf("histories: no refusal for %T", body))
}
