package sentinelproto

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

const (
	// patience is how long one broker may take to answer before something else is tried.
	patience = 3 * time.Second
	// Attempts wait from the first to the second, doubling.
	leastWait, mostWait = 50 * time.Millisecond, time.Second
)

// reason is what the coordinator is told, and logs.
const reason = "the member's process has died; its sentinel leaves the group for it"

// leave takes the member out of its group. It tries until that has succeeded, is no use, or ctx ends.
func (k *sentinel) leave(ctx context.Context) error {
	coordinator := k.member.Coordinator
	var last error
	for wait := leastWait; ; wait = min(2*wait, mostWait) {
		var done bool
		if done, last = k.attempt(ctx, coordinator); done {
			return last
		}
		coordinator = "" // it may have moved
		select {
		case <-ctx.Done():
			return errors.Join(last, ctx.Err())
		case <-time.After(wait):
		}
	}
}

// attempt asks once. It reports whether asking again is no use.
func (k *sentinel) attempt(ctx context.Context, coordinator string) (done bool, err error) {
	if coordinator == "" {
		if coordinator, err = k.find(ctx); err != nil {
			return errors.Is(err, sarama.ErrGroupAuthorizationFailed), err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := conn.Open(ctx, k.conf, coordinator, patience, patience)
	if err != nil {
		return false, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Cut)()
	resp, err := conn.Do(c, func(b *sarama.Broker) (*sarama.LeaveGroupResponse, error) { return b.LeaveGroup(k.request()) })
	if err != nil {
		return false, fmt.Errorf("leaving group %s: %w", k.hello.Group, err)
	}
	code := resp.Err
	for _, m := range resp.Members { // a member's code is not at the top
		if code == sarama.ErrNoError {
			code = m.Err
		}
	}
	switch code { // whoever has taken the member out, or has its instance id now, or has deleted the group
	case sarama.ErrNoError, sarama.ErrUnknownMemberId, sarama.ErrFencedInstancedId, sarama.ErrGroupIDNotFound:
		return true, nil
	}
	kind := wire.Code(code).Kind()
	return kind == wire.Final, fmt.Errorf("leaving group %s: %w", k.hello.Group, code)
}

func (k *sentinel) request() *sarama.LeaveGroupRequest {
	r := &sarama.LeaveGroupRequest{Version: 4, GroupId: k.hello.Group, MemberId: k.member.ID}
	member := sarama.MemberIdentity{MemberId: k.member.ID}
	if k.hello.Instance != "" {
		member.GroupInstanceId = &k.hello.Instance
	}
	if k.conf.Version.IsAtLeast(sarama.V3_2_0_0) {
		text := reason
		r.Version, member.Reason = 5, &text
	}
	r.Members = []sarama.MemberIdentity{member}
	return r
}

// find asks brokers for the coordinator.
func (k *sentinel) find(ctx context.Context) (string, error) {
	addrs := slices.Clone(k.member.Brokers)
	if k.member.Coordinator != "" && !slices.Contains(addrs, k.member.Coordinator) {
		addrs = append(addrs, k.member.Coordinator)
	}
	asker := conn.NewAsker(k.conf, patience)
	defer asker.Close()
	resp, err := conn.Ask(ctx, asker, addrs, func(b *sarama.Broker) (*sarama.FindCoordinatorResponse, error) {
		return b.FindCoordinator(&sarama.FindCoordinatorRequest{Version: 3, CoordinatorKey: k.hello.Group, CoordinatorType: sarama.CoordinatorGroup})
	})
	switch {
	case err != nil:
		return "", fmt.Errorf("finding the coordinator: %w", err)
	case resp.Err != sarama.ErrNoError:
		return "", fmt.Errorf("finding the coordinator: %w", resp.Err)
	case resp.Coordinator == nil || resp.Coordinator.ID() < 0:
		return "", fmt.Errorf("finding the coordinator: %w", sarama.ErrConsumerCoordinatorNotAvailable)
	}
	return resp.Coordinator.Addr(), nil
}
