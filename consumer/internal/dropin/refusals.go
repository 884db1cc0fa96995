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
	switch {
	case err == nil, slices.Contains(routine, code), isFatal(key, err): // the member reports why it ends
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

// isFatal reports whether a request's error ends the member.
func isFatal(key kmsg.Key, err error) bool {
	code, _ := errors.AsType[sarama.KError](err)
	outlasted := code == sarama.ErrGroupAuthorizationFailed && key != kmsg.ConsumerGroupHeartbeat
	return wire.Code(code).Kind() == wire.Final && !outlasted
}

// cause returns the error with which Sarama would end a session now.
func (d *Sessions) cause() error {
	if fatal := d.fatal.Load(); fatal != nil {
		return *fatal
	}
	return d.member.Loop.SessionCause()
}

// Outage returns why the latest request has not reached a coordinator, or nil.
func (d *Sessions) Outage() error {
	if err := d.latest.Load(); err != nil && isRetriable(*err) {
		return *err
	}
	return nil
}

// Outcome receives the result of a request to the coordinator. The member
// retries without limit, so Outcome reports a failure where Sarama would: from
// Consume before a session, and on the Errors channel during one.
func (d *Sessions) Outcome(key kmsg.Key, err error) {
	config := d.opts.Config
	joinRetry, retry := &config.Consumer.Group.Rebalance.Retry, &config.Metadata.Retry
	d.latest.Store(&err)
	if isFatal(key, err) {
		d.fatal.Store(&err)
	}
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
		if !lasting {
			return
		}
		if !isRetriable(err) {
			d.session.End(err)
		}
		d.Report(err)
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
