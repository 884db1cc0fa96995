package groupclient

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// ErrUnauthorized says that the user may not use the group.
var ErrUnauthorized = errors.New("consumer: not authorised for the group; the user needs the READ ACL on it")

// SplitRefusal returns the per-partition errors if err is a [*Refusal]. It
// returns any other error unchanged.
func SplitRefusal(err error) (map[strategy.TopicPartition]error, error) {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r.Partitions, nil
	}
	return nil, err
}

// A Refusal lists the partitions for which OffsetFetch returned an error, for
// example because a topic ACL is missing. A later retry may succeed.
type Refusal struct {
	Group      string
	Partitions map[strategy.TopicPartition]error // never empty
}

// Error names the first partition.
func (r *Refusal) Error() string {
	list := r.list()
	return fmt.Sprintf("the committed offsets of group %s for %d partitions: %s-%d: %v",
		r.Group, len(list), list[0].Topic, list[0].Partition, r.Partitions[list[0]])
}

// Unwrap returns each partition's error, sorted by partition.
func (r *Refusal) Unwrap() []error {
	var errs []error
	for _, p := range r.list() {
		errs = append(errs, r.Partitions[p])
	}
	return errs
}

// firstPending names the first partition whose offset is pending. There must be
// one.
func (r *Refusal) firstPending() error {
	list := r.list()
	p := list[slices.IndexFunc(list, func(p strategy.TopicPartition) bool { return IsPending(r.Partitions[p]) })]
	return fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, r.Partitions[p])
}

func (r *Refusal) list() []strategy.TopicPartition {
	return slices.SortedFunc(maps.Keys(r.Partitions), strategy.TopicPartition.Compare)
}

// ofTopic reports whether a code is an error about one partition or its topic.
// Such a partition may still have a committed offset.
func ofTopic(code sarama.KError) bool {
	return code != sarama.ErrNoError && code != sarama.ErrUnstableOffsetCommit &&
		wire.Code(code).Kind() == wire.OfRequest
}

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
