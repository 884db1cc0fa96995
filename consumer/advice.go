package consumer

import (
	"errors"
	"fmt"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// explain translates a group protocol error into a public error with advice on
// how to fix it.
func (c *Config) explain(err error) error {
	if errors.Is(err, membership.ErrSticky) {
		return ErrSticky
	}
	if errors.Is(err, membership.ErrBrokerAssigns) {
		return brokerAssignsError("labels, and capacities above 1,")
	}
	code, ok := errors.AsType[wire.Code](err)
	if !ok {
		return err
	}

	known := map[wire.Code]error{
		wire.FencedInstanceID:          ErrFenced,
		wire.GroupAuthorizationFailed:  ErrGroupUnauthorized,
		wire.InconsistentGroupProtocol: ErrNoCommonAssignor,
		wire.InvalidSessionTimeout:     ErrSession,
		wire.GroupMaxSizeReached:       ErrGroupFull,
	}
	if c.brokerAssigns() {
		known[wire.UnreleasedInstanceID] = ErrFenced
		known[wire.UnsupportedVersion] = ErrProtocolUnsupported
		known[wire.GroupIDNotFound] = ErrConversionRefused
	}

	// Whatever its text, the cause wraps Sarama's error, so that errors.Is
	// finds it.
	var cause error = sarama.KError(code)
	if refusal, ok := errors.AsType[*membership.Refusal](err); ok {
		cause = brokerMessage{refusal.Error(), cause}
	} else if c.brokerAssigns() { // Sarama has no messages for the KIP-848 error codes
		cause = brokerMessage{code.Error(), cause}
	}

	advice := c.advice(code, cause.Error())
	if public, ok := known[code]; ok {
		return fmt.Errorf("%w%s (%w)", public, advice, cause)
	}
	return fmt.Errorf("consumer: the group coordinator returned an error: %w%s", cause, advice)
}

// advice returns text to append to an error, which says how to fix it. If the
// broker's message does not identify the cause, the text covers every possible
// cause of the error code.
func (c *Config) advice(code wire.Code, message string) string {
	const (
		otherKind = "the name belongs to a Connect, Streams or share group, use another Group"
		allow     = "; first deploy Conversion \"allow\" (--conversion allow) on all its classic members, " +
			"with an assignor that sends them no data"
		policy = "the brokers' group.consumer.migration.policy"
	)

	// The broker refuses a conversion with GROUP_ID_NOT_FOUND for several
	// reasons, which only its message tells apart.
	says := func(words string) bool { return code == wire.GroupIDNotFound && strings.Contains(message, words) }
	switch {
	case code == wire.GroupMaxSizeReached && !c.brokerAssigns():
		return "; see the brokers' group.max.size, or group.consumer.max.size if the group has been converted"
	case !c.brokerAssigns():
		// The remaining advice is for KIP-848.
	case code == wire.GroupMaxSizeReached, says("maximum size"):
		return "; see the brokers' group.consumer.max.size"
	case code == wire.UnreleasedInstanceID:
		return ". If that process has crashed, set SessionTimeout to the group's consumer.session.timeout.ms, " +
			"so that a restart waits long enough"
	case code == wire.UnsupportedAssignor:
		return "; set ServerAssignor to one of the brokers' group.consumer.assignors"
	case says("upgrade is disabled"):
		return "; see " + policy
	case says("not a consumer group"), says("does not use the consumer"):
		return "; if " + otherKind
	case says("malformed"):
		return "; stop the classic member whose subscription or assignment the broker cannot read"
	case says("custom assignor"):
		return allow
	case code == wire.GroupIDNotFound:
		return allow + ", and check " + policy
	}
	return ""
}

// A brokerMessage wraps an error code, and replaces Sarama's text for it with
// the broker's message.
type brokerMessage struct {
	text string
	code error
}

func (e brokerMessage) Error() string { return e.text }

func (e brokerMessage) Unwrap() error { return e.code }
