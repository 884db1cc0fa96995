package consumer

import (
	"errors"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// Each case is one situation in which Kafka 4.3 returns an error code. The
// advice in the error must fit that situation.
func TestAdviceFitsItsCause(t *testing.T) {
	const classic, broker = GroupProtocolClassic, GroupProtocolConsumer
	notFound := func(message string) error { return &membership.Refusal{Code: wire.GroupIDNotFound, Message: message} }
	for _, c := range []struct {
		protocol    GroupProtocol
		err, is     error
		want, avoid string
	}{
		{broker, wire.GroupMaxSizeReached, ErrGroupFull, "group.consumer.max.size", "group.max.size"},
		{classic, wire.GroupMaxSizeReached, ErrGroupFull, "group.max.size", ""},
		{classic, wire.GroupMaxSizeReached, ErrGroupFull, "group.consumer.max.size", ""},
		{broker, notFound("online upgrade is disabled"), ErrConversionRefused, "migration.policy", "allow"},
		{broker, notFound("an unsupported custom assignor"), ErrConversionRefused, "allow", "migration.policy"},
		{broker, notFound("the consumer group maximum size"), ErrConversionRefused, "consumer.max.size", "allow"},
		{broker, notFound("Group g is not a consumer group"), ErrConversionRefused, "another Group", "allow"},
		{broker, notFound("does not use the consumer embedded"), ErrConversionRefused, "another Group", "allow"},
		{broker, notFound("protocol is malformed"), ErrConversionRefused, "subscription or assignment", "allow"},
		{broker, wire.GroupIDNotFound, ErrConversionRefused, "allow", ""},
		{broker, wire.UnreleasedInstanceID, ErrFenced, "SessionTimeout", ""},
		{broker, wire.UnsupportedAssignor, nil, "group.consumer.assignors", ""},
		{broker, membership.ErrBrokerAssigns, ErrBrokerAssigns, "above 1", ""},
	} {
		err := (&Config{GroupProtocol: c.protocol}).explain(c.err)
		if text := err.Error(); c.is != nil && !errors.Is(err, c.is) || !strings.Contains(text, c.want) ||
			c.avoid != "" && strings.Contains(text, c.avoid) {
			t.Errorf("%v: got %q, want %q without %q", c.err, text, c.want, c.avoid)
		}
	}
}
