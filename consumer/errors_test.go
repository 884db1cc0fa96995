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
	notFound := func(message string) error { return &membership.Refusal{Code: wire.GroupIDNotFound, Message: message} }
	tests := map[string]struct {
		classic     bool // otherwise the member uses the consumer protocol
		cause       error
		wantIs      error
		want, avoid string // parts of the message
	}{
		"full consumer group": {
			cause:  wire.GroupMaxSizeReached,
			wantIs: ErrGroupFull, want: "group.consumer.max.size", avoid: "group.max.size",
		},
		"full classic group": {
			classic: true, cause: wire.GroupMaxSizeReached,
			wantIs: ErrGroupFull, want: "group.max.size",
		},
		"classic member of a full consumer group": {
			classic: true, cause: wire.GroupMaxSizeReached,
			wantIs: ErrGroupFull, want: "group.consumer.max.size",
		},
		"conversion is disabled": {
			cause:  notFound("online upgrade is disabled"),
			wantIs: ErrConversionRefused, want: "migration.policy", avoid: "allow",
		},
		"conversion of a group with a custom assignor": {
			cause:  notFound("an unsupported custom assignor"),
			wantIs: ErrConversionRefused, want: "allow", avoid: "migration.policy",
		},
		"conversion of too large a group": {
			cause:  notFound("the consumer group maximum size"),
			wantIs: ErrConversionRefused, want: "consumer.max.size", avoid: "allow",
		},
		"group of another type": {
			cause:  notFound("Group g is not a consumer group"),
			wantIs: ErrConversionRefused, want: "another Group", avoid: "allow",
		},
		"classic group of another protocol type": {
			cause:  notFound("does not use the consumer embedded"),
			wantIs: ErrConversionRefused, want: "another Group", avoid: "allow",
		},
		"conversion of malformed metadata": {
			cause:  notFound("protocol is malformed"),
			wantIs: ErrConversionRefused, want: "subscription or assignment", avoid: "allow",
		},
		"conversion refused without a message": {
			cause:  wire.GroupIDNotFound,
			wantIs: ErrConversionRefused, want: "allow",
		},
		"instance id in use":      {cause: wire.UnreleasedInstanceID, wantIs: ErrFenced, want: "SessionTimeout"},
		"unknown server assignor": {cause: wire.UnsupportedAssignor, want: "group.consumer.assignors"},
		"the broker assigns":      {cause: membership.ErrBrokerAssigns, wantIs: ErrBrokerAssigns, want: "above 1"},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := Config{GroupProtocol: GroupProtocolConsumer}
			if test.classic {
				cfg.GroupProtocol = GroupProtocolClassic
			}

			err := cfg.explain(test.cause)

			if test.wantIs != nil && !errors.Is(err, test.wantIs) {
				t.Errorf("explain(%v) = %q, want it to wrap %q", test.cause, err, test.wantIs)
			}
			if !strings.Contains(err.Error(), test.want) {
				t.Errorf("explain(%v) = %q, want %q in it", test.cause, err, test.want)
			}
			if test.avoid != "" && strings.Contains(err.Error(), test.avoid) {
				t.Errorf("explain(%v) = %q, want it without %q", test.cause, err, test.avoid)
			}
		})
	}
}
