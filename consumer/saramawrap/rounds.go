package saramawrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// This file starts a round within a cooperative session, and waits for a round
// to begin.

// awaitRound sends heartbeats until a round has begun. They become rarer as time
// passes, so that they add at most a tenth to the wait.
func (b brokers) awaitRound(ctx context.Context, member callbacks.Event) error {
	for began := time.Now(); ; {
		_, err := ask(ctx, b, func(coordinator *sarama.Broker) (any, error) {
			return nil, b.heartbeat(coordinator, member)
		})
		switch {
		case errors.Is(err, sarama.ErrRebalanceInProgress):
			return nil
		case err != nil && !isUnavailable(err):
			return err
		case !wait.Sleep(ctx, max(20*time.Millisecond, time.Since(began)/10)):
			return context.Cause(ctx)
		}
	}
}

// awaitSecondRound reports whether a second round has begun, for which a member
// without partitions must join again. Sarama would hear of that round only at its
// next heartbeat, and the revoked partitions have no owner until then. After a
// failure or the session timeout, it leaves the round to Sarama.
func (b brokers) awaitSecondRound(ctx context.Context, member callbacks.Event) bool {
	ctx, cancel := context.WithTimeout(ctx, b.client.Config().Consumer.Group.Session.Timeout)
	defer cancel()
	return b.isRoundDue(ctx) && b.awaitRound(ctx, member) == nil
}

// isRoundDue reports whether a round has begun, or the leader has withheld a
// partition, whose owner then starts a round. The group's description shows
// that, whichever client leads.
func (b brokers) isRoundDue(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, b.client.Config().Consumer.Group.Session.Timeout/10)
	defer cancel()

	group, err := b.describeRound(ctx)
	return err == nil && (group.state == "PreparingRebalance" || group.withholds())
}

// checkOwners requests a rebalance if a static member of a cooperative group has
// restarted between two rounds. Only its join would have started the second
// round, and Kafka does not rebalance for a static member that returns. So its
// revoked partitions would stay unread. A member looks only once, because a
// policy may leave partitions unread on purpose.
func (m *member) checkOwners(session sarama.ConsumerGroupSession, request func(rejoin.Cause, string)) {
	if m.brokers.instanceID() == nil || m.ownersChecked.Load() {
		return
	}

	ctx, cancel := context.WithTimeout(session.Context(), m.sessionTimeout())
	defer cancel()
	id := session.MemberID()
	forgotten, err := guard.Await(ctx, func() (bool, error) { return m.brokers.isRoundForgotten(ctx, id) })
	if err != nil && session.Context().Err() == nil {
		m.log.Warn("checking for partitions without an owner failed", "error", err)
	}
	m.ownersChecked.Store(err == nil)
	if forgotten {
		request(rejoin.Asked, "partitions have no owner")
	}
}

// isRoundForgotten reports whether a partition of a member's topics has no
// owner, although no round is due.
func (b brokers) isRoundForgotten(ctx context.Context, id string) (bool, error) {
	group, err := b.describeRound(ctx)
	i := slices.IndexFunc(group.members, func(m strategy.Member) bool { return m.ID == id })
	if err != nil || i < 0 || group.state != "Stable" || group.withholds() {
		return false, err
	}

	all := map[string][]int32{}
	for _, topic := range group.members[i].Topics {
		all[topic], err = b.client.Partitions(topic)
		if err != nil {
			return false, err
		}
	}
	return !partitionlist.ContainsAll(group.assigned, partitionlist.FromMap(all)), nil
}

// A round is the group's latest round, as the coordinator describes it.
type round struct {
	state    string
	members  []strategy.Member
	assigned []strategy.TopicPartitions // to any member
}

// withholds reports whether a member has joined with a partition that the
// leader has given to nobody.
func (r round) withholds() bool {
	return slices.ContainsFunc(r.members, func(m strategy.Member) bool {
		return !partitionlist.ContainsAll(r.assigned, m.Owned)
	})
}

func (b brokers) describeRound(ctx context.Context) (round, error) {
	// Heartbeats must not wait behind the description of a large group.
	group, err := guard.Await(ctx, func() (*sarama.GroupDescription, error) {
		coordinator, done, err := b.dial("")
		defer done()
		if err != nil {
			return nil, err
		}
		return b.describe(coordinator)
	})
	if err != nil {
		return round{}, err
	}

	var members []protocol.JoinMember
	for id, m := range group.Members {
		member := protocol.JoinMember{ID: id, Metadata: m.MemberMetadata, Assignment: m.MemberAssignment}
		members = append(members, member)
	}
	join := protocol.DecodeRawJoin(group.Protocol, members)
	return round{group.State, join.Members, partitionlist.Union(nil, partitionlist.Flatten(join.Assigned))}, nil
}

// sendGuest starts a round for a member that must keep its session. Sarama has no
// call for that. So a guest without topics joins the group, and leaves once the
// round has begun. The caller keeps its own member from joining meanwhile, so the
// round cannot end with the guest in it.
func (m *member) sendGuest(
	ctx context.Context, host callbacks.Event, offered []sarama.BalanceStrategy, reason string,
) error {
	config := m.brokers.client.Config()
	settings := &config.Consumer.Group
	ctx, cancel := context.WithTimeout(ctx, settings.Session.Timeout/2)
	defer cancel()

	join := sarama.NewJoinGroupRequest(config.Version)
	join.GroupId, join.ProtocolType = m.brokers.group, "consumer"
	join.SessionTimeout = int32(settings.Session.Timeout.Milliseconds())
	join.RebalanceTimeout = int32(settings.Rebalance.Timeout.Milliseconds())
	join.Reason = new(fmt.Sprintf("%v: %.200s", errAsked, reason)) // a broker refuses a long one
	for _, s := range offered {
		if err := join.AddGroupProtocolMetadata(s.Name(), &sarama.ConsumerGroupMemberMetadata{}); err != nil {
			return err
		}
	}

	guest, done, err := m.brokers.dial(protocol.GuestClientID)
	defer done()
	if err != nil {
		return err
	}

	// The first join only gets a member ID. No round ends until that member has
	// joined or left, so a shutdown must not drop the response.
	first, stop := context.WithTimeout(context.Background(), settings.Session.Timeout/2)
	defer stop()
	named, err := guard.Await(first, func() (*sarama.JoinGroupResponse, error) { return guest.JoinGroup(join) })
	if err != nil {
		return err
	}
	if named.MemberId != "" {
		defer m.leave(named.MemberId, settings.Session.Timeout/4)
	}
	if named.Err != sarama.ErrMemberIdRequired {
		return named.Err
	}

	// The second join gets no response until the guest leaves, unless it fails.
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	join.MemberId = named.MemberId
	go func() {
		response, err := guest.JoinGroup(join)
		if err == nil {
			err = response.Err
		}
		refuse(err)
	}()
	return m.brokers.awaitRound(ctx, host)
}
