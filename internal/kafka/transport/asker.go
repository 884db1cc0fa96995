package transport

import (
	"cmp"
	"context"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// An Asker caches a broker connection between hedged requests (see
// [conn.Hedge]).
type Asker = conn.Hedger[*Conn]

// NewAsker returns an Asker that connects on demand. Timeout bounds the wait
// for a broker's first response.
func NewAsker(conf *sarama.Config, timeout func() time.Duration) *Asker {
	return &Asker{Open: func(ctx context.Context, addr string) (*Conn, error) {
		return Dial(ctx, conf, addr, timeout())
	}}
}

// Ask is like [conn.Hedge], but opens its own connections and closes them
// before it returns.
func Ask[T any](
	ctx context.Context, conf *sarama.Config, addrs []string, timeout time.Duration,
	send func(context.Context, *Conn) (T, error),
) (T, error) {
	asker := NewAsker(conf, func() time.Duration { return timeout })
	defer asker.Close()
	return conn.Hedge(ctx, asker, addrs, send)
}

// FindCoordinator asks a broker for a group's coordinator.
func FindCoordinator(
	ctx context.Context, c *Conn, group string, timeout time.Duration,
) (*kmsg.FindCoordinatorResponse, error) {
	request := &kmsg.FindCoordinatorRequest{Version: c.Version(kmsg.FindCoordinator), CoordinatorKey: group}
	resp, err := Do[*kmsg.FindCoordinatorResponse](ctx, c, request, timeout)
	if err == nil && resp.ErrorCode == 0 && (resp.NodeID < 0 || resp.Host == "") {
		resp.ErrorCode = int16(sarama.ErrConsumerCoordinatorNotAvailable)
	}
	return resp, err
}

// LeaveGroup removes one member. It returns the response's top-level error code
// if that is set, and otherwise the member's error code.
func LeaveGroup(
	ctx context.Context, c *Conn, group string, member kmsg.LeaveGroupRequestMember, timeout time.Duration,
) (sarama.KError, error) {
	resp, err := Do[*kmsg.LeaveGroupResponse](ctx, c, &kmsg.LeaveGroupRequest{
		Version: c.Version(kmsg.LeaveGroup), Group: group, MemberID: member.MemberID,
		Members: []kmsg.LeaveGroupRequestMember{member},
	}, timeout)
	if err != nil {
		return sarama.ErrNoError, err
	}

	code := resp.ErrorCode
	for _, m := range resp.Members {
		code = cmp.Or(code, m.ErrorCode)
	}
	return sarama.KError(code), nil
}
