package dropin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// routine holds the error codes that are steps of the group protocol.
var routine = []sarama.KError{
	sarama.ErrRebalanceInProgress, sarama.ErrUnknownMemberId, sarama.ErrIllegalGeneration, sarama.ErrMemberIdRequired,
	sarama.ErrUnstableOffsetCommit, sarama.KError(wire.FencedMemberEpoch), sarama.KError(wire.StaleMemberEpoch),
}

// refusals holds since when each kind of request has been failing.
type refusals map[kmsg.Key]time.Time

// lasting notes a request's result. It reports whether Sarama would give up:
// at once, or for a retriable error when the retries would have run out.
func (r refusals) lasting(key kmsg.Key, err error, patience time.Duration) bool {
	code, _ := errors.AsType[sarama.KError](err)
	final := wire.Code(code).Kind() == wire.Final // it ends the member, which then reports it
	switch {
	case err == nil, slices.Contains(routine, code), final:
		delete(r, key)
		return false
	case !isRetriable(err):
		return true
	case r[key].IsZero():
		r[key] = time.Now()
	}
	if time.Since(r[key]) < patience {
		return false
	}
	delete(r, key)
	return true
}

// isRetriable reports whether the coordinator was unreachable or not ready.
func isRetriable(err error) bool {
	code, refused := errors.AsType[sarama.KError](err)
	kind := wire.Code(code).Kind()
	return err != nil && (!refused || kind == wire.Transient || kind == wire.Moved)
}

// Unreachable reports whether the latest request has not reached a coordinator.
func (d *Sessions) Unreachable() bool { return d.unreachable.Load() }

// Outcome receives the result of a request to the coordinator. The member
// retries without limit, so Outcome reports a failure where Sarama would: from
// Consume before a session, and on the Errors channel during one.
func (d *Sessions) Outcome(key kmsg.Key, err error) {
	config := d.opts.Config
	joinRetry, retry := &config.Consumer.Group.Rebalance.Retry, &config.Metadata.Retry
	d.unreachable.Store(isRetriable(err))
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.refuse != nil && key != kmsg.Heartbeat:
		lasting := d.refusals.lasting(key, err, time.Duration(joinRetry.Max)*joinRetry.Backoff)
		if lasting {
			d.refuse(err)
		}
	case d.session != nil && key != kmsg.OffsetFetch:
		lasting := d.refusals.lasting(key, err, time.Duration(retry.Max)*retry.Backoff)
		if lasting {
			d.opts.Send(err) // the member logs its own trouble
		}
	}
}

// setRefuse begins or ends the time in which a refusal ends Consume. Both get
// the full number of retries.
func (d *Sessions) setRefuse(refuse context.CancelCauseFunc) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refuse = refuse
	d.refusals = refusals{}
}
