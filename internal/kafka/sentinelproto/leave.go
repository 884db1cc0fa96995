package sentinelproto

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
)

const (
	// patience is the timeout for one broker's response.
	patience = 3 * time.Second
	// The backoff between attempts doubles from leastWait up to mostWait.
	leastWait, mostWait = 50 * time.Millisecond, time.Second
)

// reason is sent with LeaveGroup, and appears in the coordinator's log.
const reason = "the member's process has died; its sentinel leaves the group for it"

// leave removes the member from its group. It retries until it succeeds, the
// error is permanent, or ctx ends.
func (s *sentinel) leave(ctx context.Context) error {
	coordinator := s.member.Coordinator
	var last error
	for pause := leastWait; ; pause = min(2*pause, mostWait) {
		var done bool
		done, last = s.attempt(ctx, coordinator)
		if done {
			return last
		}

		coordinator = "" // the coordinator may have moved, so look it up again
		if !wait.Sleep(ctx, pause) {
			return errors.Join(last, ctx.Err())
		}
	}
}

// attempt sends one LeaveGroup request. It returns done = true after success or
// a permanent error.
func (s *sentinel) attempt(ctx context.Context, coordinator string) (done bool, err error) {
	if coordinator == "" {
		coordinator, err = s.find(ctx)
		if err != nil {
			return errors.Is(err, sarama.ErrGroupAuthorizationFailed), err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := transport.Dial(ctx, s.conf, coordinator, patience)
	if err != nil {
		return false, err
	}
	defer c.Close()

	member := kmsg.LeaveGroupRequestMember{MemberID: s.member.ID, Reason: new(reason)}
	member.InstanceID = nullable.Of(s.hello.Instance)
	code, err := transport.LeaveGroup(ctx, c, s.hello.Group, member, patience)
	if err != nil {
		return false, fmt.Errorf("leaving group %s: %w", s.hello.Group, err)
	}

	switch code { // in all these cases the member is no longer in the group
	case sarama.ErrNoError, sarama.ErrUnknownMemberId, sarama.ErrFencedInstancedId, sarama.ErrGroupIDNotFound:
		return true, nil
	}
	kind := wire.Code(code).Kind()
	return kind == wire.Final, fmt.Errorf("leaving group %s: %w", s.hello.Group, code)
}

// find asks brokers for the coordinator.
func (s *sentinel) find(ctx context.Context) (string, error) {
	addrs := slices.Clone(s.member.Brokers)
	if s.member.Coordinator != "" && !slices.Contains(addrs, s.member.Coordinator) {
		addrs = append(addrs, s.member.Coordinator)
	}

	resp, err := transport.Ask(ctx, s.conf, addrs, patience,
		func(ctx context.Context, c *transport.Conn) (*kmsg.FindCoordinatorResponse, error) {
			return transport.FindCoordinator(ctx, c, s.hello.Group, patience)
		})
	if err == nil && resp.ErrorCode != 0 {
		err = sarama.KError(resp.ErrorCode)
	}
	if err != nil {
		return "", fmt.Errorf("finding the coordinator: %w", err)
	}
	return net.JoinHostPort(resp.Host, strconv.Itoa(int(resp.Port))), nil
}
