package faultsim

import (
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// serveConsumer handles a request of the consumer protocol. It uses the classic
// state machine only to decide whether this broker is the coordinator.
func (b *broker) serveConsumer(body wire.Request) wire.Reply {
	w, g := b.w, b.w.group
	switch {
	case b.machine.Phase() == coordinator.Down || b.deposed && b.stale == nil:
		return g.serve(w, body, wire.NotCoordinator)
	case b.machine.Phase() == coordinator.CatchingUp:
		return g.serve(w, body, wire.CoordinatorLoading)
	case b.deposed: // a replaced coordinator keeps responding from memory until it must write to the log
		if _, writes := body.(wire.Commit); !writes {
			before := b.stale.clone()
			b.stale.Expire()
			reply := b.stale.serve(w, body, wire.None)
			if reflect.DeepEqual(before.groupState, b.stale.groupState) {
				return reply
			}
		}
		b.resign()
		return g.serve(w, body, wire.NotCoordinator)
	}
	if _, beat := body.(wire.ConsumerHeartbeat); beat && w.source.late {
		w.misled = true
	}
	g.Expire()
	reply := g.serve(w, body, wire.None)
	if w.killNext && w.killIn == g.classicState() {
		w.killNext = false
		w.at(w.now, w.KillCoordinator)
	}
	return reply
}

// classicState maps the group's state to a classic group state, which the
// script command "kill coordinator in" needs.
func (g *ConsumerGroup) classicState() coordinator.State {
	switch {
	case len(g.members) == 0:
		return coordinator.Empty
	case len(g.rebalances) > 0:
		return coordinator.Preparing
	case g.unreconciled() != "":
		return coordinator.Completing
	}
	return coordinator.Stable
}

// serve responds to a request, with the given error if there is one.
func (g *ConsumerGroup) serve(w *World, body wire.Request, code wire.Code) wire.Reply {
	spec := &w.source.p.spec
	switch r := body.(type) {
	case wire.ConsumerHeartbeat:
		reply := wire.ConsumerHeartbeatReply{Code: code}
		if code == wire.None {
			reply = g.Heartbeat(&r)
		}
		reply.Throttle = spec.Throttle
		return reply
	case wire.ConsumerDescribe:
		reply := wire.ConsumerDescribeReply{Code: code}
		if spec.Denied {
			reply.Code = wire.GroupAuthorizationFailed
		} else if code == wire.None {
			reply = g.Describe()
		}
		reply.Throttle = spec.Throttle
		return reply
	default:
		return g.commit(w, body.(wire.Commit), code)
	}
}

func (g *ConsumerGroup) commit(w *World, r wire.Commit, code wire.Code) wire.CommitReply {
	exists := func(o wire.Offset) bool { return o.Partition < w.topics[o.Topic].partitions }
	for _, o := range r.Offsets {
		if code == wire.None && exists(o) {
			code = g.mayCommit(r.MemberID, r.Generation, idOf(w.topics[o.Topic].id, o.Partition))
		}
	}
	codes := slices.Repeat([]wire.Code{code}, len(r.Offsets))
	for i, o := range r.Offsets {
		if !exists(o) {
			codes[i] = wire.UnknownTopicOrPartition
		} else if code == wire.None {
			w.checkCommitter(r.MemberID, o.TopicPartition)
			w.append(coordinator.OffsetRecord{Group: groupName, Offset: o})
		}
	}
	return wire.CommitReply{Codes: codes}
}

// append adds a record to the group's log.
func (w *World) append(r coordinator.Record) {
	w.log, w.sources = append(w.log, r), append(w.sources, w.source)
}

// serving reports whether a coordinator has loaded the group.
func (w *World) serving() bool {
	m := w.coordinator()
	return m != nil && m.Phase() == coordinator.Ready
}

// deleteConsumerGroup deletes the group if it has no members.
func (w *World) deleteConsumerGroup() {
	if g := w.group; w.serving() && len(g.members) == 0 {
		g.epoch = 0
		g.assignmentEpoch = 0
		g.metadata = nil
		w.append(coordinator.GroupRecord{Group: groupName, Deleted: true})
	}
}
