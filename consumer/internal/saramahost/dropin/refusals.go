package dropin

import (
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

// refusals holds the current failures of each kind of request.
type refusals map[kmsg.Key]streak

// A streak is the consecutive failures of one kind of request.
type streak struct {
	since    time.Time
	attempts float64
}

// lasting notes a request's result. It reports whether Sarama would give up:
// at once, or for a retriable error when the retries would have run out.
func (r refusals) lasting(key kmsg.Key, err error, limit func() patience) bool {
	code, _ := errors.AsType[sarama.KError](err)
	s := r[key]
	delete(r, key)

	switch {
	case err == nil, slices.Contains(routine, code), isFatal(key, err): // the member reports why it ends
		return false
	case !isRetriable(err) && key != kmsg.FindCoordinator: // Sarama repeats a lookup after any error
		return true
	case s.attempts == 0:
		s.since = time.Now()
	}

	s.attempts++
	if p := limit(); s.attempts >= p.attempts && time.Since(s.since).Seconds() >= p.seconds {
		return true
	}
	r[key] = s
	return false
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
func (s *Sessions) cause() error {
	if fatal := s.fatal.Load(); fatal != nil {
		return *fatal
	}
	return s.member.Loop.SessionCause()
}

// Outage returns why the latest request has not reached a coordinator, or nil.
func (s *Sessions) Outage() error {
	if err := s.latest.Load(); err != nil && isRetriable(*err) {
		return *err
	}
	return nil
}

// OnlyCommitsFail reports whether a commit has ever failed, and there is no
// outage.
func (s *Sessions) OnlyCommitsFail() bool { return s.commitFailed.Load() && s.Outage() == nil }

// Outcome receives the result of a request to the coordinator. The member
// retries without limit, so Outcome reports a failure where Sarama would: from
// Consume before a session, and on the Errors channel during one.
func (s *Sessions) Outcome(key kmsg.Key, err error) {
	s.latest.Store(&err)
	if isFatal(key, err) {
		s.fatal.Store(&err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refusals == nil {
		s.early = append(s.early, outcome{key, err})
		return
	}
	s.judgeLocked(key, err)
}

// An outcome is the result of a request.
type outcome struct {
	key kmsg.Key
	err error
}

func (s *Sessions) judgeLocked(key kmsg.Key, err error) {
	joining := s.joining
	limit := func() patience { return patienceFor(s.opts.Config, key, err, joining != nil) }
	switch {
	case joining != nil && key != kmsg.Heartbeat:
		lasting := s.refusals.lasting(key, err, limit)
		if lasting {
			joining.refuse(err)
		} else if err != nil && key != kmsg.OffsetFetch && joining.caller.Err() != nil {
			joining.refuse(errInterrupted)
		}
	case s.session != nil && key != kmsg.OffsetFetch:
		lasting := s.refusals.lasting(key, err, limit)
		if !lasting {
			return
		}
		if !isRetriable(err) {
			s.session.end(err)
		}
		s.Report(err)
	}
}

// setJoining begins or ends the time in which a refusal ends Consume. Both get
// the full number of retries.
func (s *Sessions) setJoining(j *joining) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joining = j
	s.refusals = refusals{}
	for _, o := range s.early {
		s.judgeLocked(o.key, o.err)
	}
	s.early = nil
}

// A patience is the most that Sarama spends on a failing request: its attempts,
// and its sleep between them. Both are floats, because a retry count may be
// MaxInt.
type patience struct{ attempts, seconds float64 }

// offsetsTopicWait is how many seconds Sarama sleeps after each lookup of the
// coordinator while __consumer_offsets has no leader.
const offsetsTopicWait = 2

// longestBackoff is the most seconds between two of the member's attempts.
const longestBackoff = 1.2

// patienceFor returns when to report a failing request. The parameter joining
// is true before a session. An error that may pass comes no sooner than with
// Sarama, and a denial no later.
func patienceFor(config *sarama.Config, key kmsg.Key, err error, joining bool) patience {
	p := saramaPatience(config, key, err, joining)
	if errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
		return patience{attempts: 1, seconds: p.seconds - longestBackoff}
	}
	return p
}

// saramaPatience follows Sarama's nested retries.
func saramaPatience(config *sarama.Config, key kmsg.Key, err error, joining bool) patience {
	join, metadata := &config.Consumer.Group.Rebalance.Retry, &config.Metadata.Retry
	lookup := metadataPatience(config)
	heartbeats := patience{lookup.attempts, float64(metadata.Max) * metadata.Backoff.Seconds()}
	joins := patience{float64(join.Max) + 1, float64(join.Max) * join.Backoff.Seconds()}

	switch {
	case key == kmsg.OffsetFetch: // the member may send it first, and then meets the trouble of Sarama's join
		return patience{max(joins.attempts, lookup.attempts), joins.seconds + lookup.seconds}
	case key == kmsg.Heartbeat, key == kmsg.ConsumerGroupHeartbeat && !joining:
		return heartbeats
	case key != kmsg.FindCoordinator:
		return joins
	case !joining:
		return patience{heartbeats.attempts, heartbeats.seconds + heartbeats.attempts*lookup.seconds}
	}

	if errors.Is(err, sarama.ErrConsumerCoordinatorNotAvailable) {
		lookup.seconds += lookup.attempts * (offsetsTopicWait + lookup.seconds)
	}
	if join.Max == 0 {
		return lookup
	}
	lookups := joins.attempts + 1
	return patience{lookups * lookup.attempts, lookups*lookup.seconds + joins.attempts*join.Backoff.Seconds()}
}

// mostBackoffs limits the calls of a backoff function. Later retries count like
// the last of those.
const mostBackoffs = 1000

// metadataPatience is that of a request which Metadata.Retry governs.
func metadataPatience(config *sarama.Config) patience {
	retries := config.Metadata.Retry.Max
	p := patience{attempts: float64(retries) + 1}
	var last float64
	for n := range min(retries, mostBackoffs) {
		last = metadataBackoff(config, n, retries).Seconds()
		p.seconds += last
	}
	p.seconds += last * float64(max(0, retries-mostBackoffs))
	return p
}

func metadataBackoff(config *sarama.Config, retry, most int) time.Duration {
	if backoff := config.Metadata.Retry.BackoffFunc; backoff != nil {
		return backoff(retry, most)
	}
	return config.Metadata.Retry.Backoff
}
