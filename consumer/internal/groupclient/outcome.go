package groupclient

import (
	"errors"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// reportOutcome calls Config.Outcome. The reply is nil if err is not.
func (c *Client) reportOutcome(request wire.Request, reply wire.Reply, err error) {
	var key kmsg.Key
	var code wire.Code
	switch request.(type) {
	case wire.FindCoordinator:
		r, _ := reply.(wire.FindCoordinatorReply)
		key, code = kmsg.FindCoordinator, r.Code
	case wire.Join:
		r, _ := reply.(wire.JoinReply)
		key, code = kmsg.JoinGroup, r.Code
	case wire.Sync:
		r, _ := reply.(wire.SyncReply)
		key, code = kmsg.SyncGroup, r.Code
	case wire.Heartbeat:
		r, _ := reply.(wire.HeartbeatReply)
		key, code = kmsg.Heartbeat, r.Code
	case wire.ConsumerHeartbeat:
		r, _ := reply.(wire.ConsumerHeartbeatReply)
		key, code = kmsg.ConsumerGroupHeartbeat, r.Code
	default:
		return
	}

	if code != wire.None {
		err = sarama.KError(code)
	}
	c.cfg.Outcome(key, err)
}

// A lookupError is a failure to find the coordinator for another request.
type lookupError struct{ error }

func (e lookupError) Unwrap() error { return e.error }

// failedRequest returns the request that the result of fetching offsets is of.
func failedRequest(err error) kmsg.Key {
	if _, lookup := errors.AsType[lookupError](err); lookup {
		return kmsg.FindCoordinator
	}
	return kmsg.OffsetFetch
}

// CommitError returns the error for the code of a failed commit.
func CommitError(code wire.Code) error {
	if code == wire.RequestTimedOut {
		return timeoutError{}
	}
	return sarama.KError(code)
}

// A timeoutError replaces Sarama's text, which names the server as its source.
// The member sets the same code itself when no response arrives.
type timeoutError struct{}

func (timeoutError) Error() string { return "the coordinator has not accepted the commit in time" }
func (timeoutError) Unwrap() error { return sarama.ErrRequestTimedOut }
