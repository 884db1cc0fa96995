package live

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A session holds the state that requests share during one call of an exported
// function, such as [Read].
type session struct {
	ctx    context.Context //nolint:containedctx // it lives no longer than the call that was given it
	client *connect.Client

	coordinator Broker // the result of the latest findCoordinator
}

// version returns the newest Kafka version that requests may use.
func (s *session) version() sarama.KafkaVersion { return s.client.Config().Version }

// explain adds the cause and any missing ACL to err. If the context has ended,
// it returns the context's error instead.
func (s *session) explain(err error, needs ...connect.Access) error {
	if err != nil && s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	return s.client.Explain(err, needs...)
}

// ask sends a request. It retries if the broker had closed the connection, as
// brokers do with idle ones.
func (s *session) ask[T any](find func() (*sarama.Broker, error), send func(*sarama.Broker) (T, error)) (T, error) {
	var none T
	for again := false; ; again = true {
		b, err := find()
		if err != nil {
			return none, err
		}
		answer, err := s.patiently(b, send)
		if err == nil || again || !hungUp(err) || s.ctx.Err() != nil {
			return answer, err
		}
	}
}

// patiently sends a request with a time limit that covers connecting,
// authenticating and one response. Without the limit, Sarama would also wait
// for as long as the broker throttles the client.
func (s *session) patiently[T any](b *sarama.Broker, send func(*sarama.Broker) (T, error)) (T, error) {
	most := 3 * s.client.Config().Net.ReadTimeout
	ctx, cancel := context.WithTimeout(s.ctx, most)
	defer cancel()
	answer, err := conn.Within(ctx.Done(), func() (T, error) { return send(b) })
	_, unreadable := errors.AsType[sarama.PacketDecodingError](err)
	switch {
	case errors.Is(err, conn.ErrCut):
		err = fmt.Errorf("the broker at %s is throttling requests for more than %v (--timeout); check its quotas",
			b.Addr(), most)
	case hungUp(err):
		err = fmt.Errorf("the broker at %s closed the connection: %w", b.Addr(), err)
	case unreadable || errors.Is(err, sarama.ErrInsufficientData):
		err = fmt.Errorf("cannot decode the response of the broker at %s: %w; try an older --kafka-version", b.Addr(),
			err)
	}
	return answer, err
}

// hungUp reports whether the broker closed the connection. If so, a retry on a
// new connection may succeed.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, sarama.ErrNotConnected) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// broker returns a function that finds a broker by id, refreshing metadata if
// the broker is unknown.
func (s *session) broker(id int32) func() (*sarama.Broker, error) {
	return func() (*sarama.Broker, error) {
		b, err := s.client.Broker(id)
		if errors.Is(err, sarama.ErrBrokerNotFound) {
			err = s.refreshBrokers()
			if err != nil {
				return nil, err
			}
			b, err = s.client.Broker(id)
		}
		return b, err
	}
}

// refreshBrokers updates the client's metadata. Sarama stores the response even
// if it reports an offline partition, which must not keep an operator from
// inspecting groups.
func (s *session) refreshBrokers() error {
	err := s.client.RefreshMetadata()
	if errors.Is(err, sarama.ErrLeaderNotAvailable) {
		return nil
	}
	return err
}

// findCoordinator finds a group's coordinator. It avoids Sarama's lookup, which
// sleeps for seconds if the group has no coordinator yet.
func (s *session) findCoordinator(group string) error {
	v := choose(s.version(), sarama.V0_8_2_0, sarama.V0_11_0_0, sarama.V2_0_0_0, sarama.V2_4_0_0)
	req := &sarama.FindCoordinatorRequest{Version: v, CoordinatorKey: group, CoordinatorType: sarama.CoordinatorGroup}
	resp, err := s.askAny(func(b *sarama.Broker) (*sarama.FindCoordinatorResponse, error) { return b.FindCoordinator(req) })
	if err == nil && resp.Err != sarama.ErrNoError {
		err = resp.Err
	}
	if err != nil {
		return err
	}
	s.coordinator = Broker{ID: resp.Coordinator.ID(), Addr: resp.Coordinator.Addr()}
	return nil
}

// maxAsked is how many brokers askAny tries.
const maxAsked = 3

// askAny sends a request that any broker can serve. If the request fails,
// askAny tries another broker.
func (s *session) askAny[T any](send func(*sarama.Broker) (T, error)) (T, error) {
	brokers := s.client.Brokers()
	if b := s.client.LeastLoadedBroker(); b != nil { // try this broker first, as it is usually connected already
		brokers = append([]*sarama.Broker{b}, slices.DeleteFunc(brokers, func(o *sarama.Broker) bool { return o.ID() == b.ID() })...)
	}
	var answer T
	err := sarama.ErrOutOfBrokers
	for i, b := range brokers {
		if i == maxAsked || s.ctx.Err() != nil {
			break
		}
		answer, err = s.ask(func() (*sarama.Broker, error) {
			// Ignore the error: the connection may be open already, and any
			// other failure also fails the request.
			_ = b.Open(s.client.Config())
			return b, nil
		}, send)
		if err == nil {
			break
		}
	}
	return answer, err
}

// choose returns the newest request version that a Kafka release supports.
// from[v] is the release that introduced version v.
func choose(newest sarama.KafkaVersion, from ...sarama.KafkaVersion) int16 {
	best := 0
	for v, need := range from {
		if newest.IsAtLeast(need) {
			best = v
		}
	}
	return int16(best)
}
