package loop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Status returns the state machine's status after its latest input. The caller
// must not modify the result.
func (l *Loop) Status() *membership.Status { return l.status.Load() }

// State returns the name of the member's state after the state machine's last
// completed step.
func (l *Loop) State() string { return l.health.Load().state.String() }

// LossReason returns the reason for the most recent loss of partitions.
func (l *Loop) LossReason() callbacks.LossReason {
	if l.abandoned.Load() {
		return callbacks.LossClusterChanged
	}
	if l.Status().AssignorFailed {
		return callbacks.LossFailed
	}
	switch l.Status().LossCode {
	case wire.IllegalGeneration:
		return callbacks.LossOutrun
	case wire.FencedInstanceID:
		return callbacks.LossFenced
	case wire.UnknownTopicOrPartition:
		return callbacks.LossDeleted
	case wire.None, wire.UnknownMemberID:
		return callbacks.LossExpired
	}
	return callbacks.LossFailed
}

// Identity returns the member's id and generation, as of the state machine's
// latest input.
func (l *Loop) Identity() (memberID string, generation int32) {
	status := l.Status()
	return status.MemberID, status.Generation
}

// SessionCause returns the error with which Sarama would cancel a session's
// context in the current state. It returns nil during shutdown.
func (l *Loop) SessionCause() error {
	switch status := l.Status(); {
	case status.LossCode == wire.FencedInstanceID:
		return sarama.ErrFencedInstancedId
	case l.opts.Shutdown.HasBegun() || status.State == membership.Leaving:
		return nil
	case status.Reason.Cause == rejoin.UnknownMember:
		return sarama.ErrUnknownMemberId
	case status.Reason.Cause == rejoin.OtherGeneration:
		return sarama.ErrIllegalGeneration
	case status.Generation == strategy.NoGeneration:
		return sarama.ErrSessionHeartbeatFailed
	case status.Reason.Cause == rejoin.TopicsChanged:
		return sarama.ErrSessionPartitionCountChanged
	}
	return sarama.ErrRebalanceInProgress
}

// health holds the membership state that the readiness check uses.
type health struct {
	state       membership.State
	joined      bool // the member has joined at least once
	unavailable bool // the coordinator was lost, and has not responded since
}

// An outage is a time in which the coordinator is unavailable.
type outage struct {
	since     time.Time // zero if there is no outage
	responded bool
}

var (
	errMoved            = errors.New("consumer: the broker no longer coordinates the group")
	errSilent           = errors.New("consumer: the coordinator does not respond")
	errEndlessRebalance = errors.New("consumer: the rebalance has not ended")
)

// trackCoordinator reports when the coordinator becomes unavailable or
// recovers. The coordinator has recovered only once it responds or keeps a
// JoinGroup request waiting. A FindCoordinator response is not enough, because
// brokers keep naming a dead coordinator for a while.
func (l *Loop) trackCoordinator(in membership.Input) {
	o, state := &l.outage, l.Status().State
	if r, ok := in.(membership.Replied); ok {
		_, named := r.Body.(wire.FindCoordinatorReply)
		o.responded = o.responded || !named
	}

	switch lost := state == membership.Rediscovering; {
	case lost && o.since.IsZero():
		*o = outage{since: time.Now()}
		l.opts.CoordinatorLost(l.outageCause(in))
	case lost, state == membership.Discovering:
		o.responded = false
	case o.responded && !o.since.IsZero():
		l.opts.CoordinatorFound(time.Since(o.since))
		o.since = time.Time{}
	}

	l.updateHealth(state)
}

// reportTrouble logs or reports the problems that a step's output names.
func (l *Loop) reportTrouble(out *membership.Output) {
	if out.Unprepared {
		l.opts.Trouble(errors.New("leaving before the next owners have finished OnPrepare; " +
			"a shutdown waits for a third of CloseTimeout, or two thirds for a successor"))
	} else if out.HandOverLate {
		l.opts.Log.Warn("the hand-over is slow; leaving without it after its share of CloseTimeout")
	}
	if out.Rest > 0 {
		l.opts.Log.Warn("handing partitions back to older members; the revision will be tried again", "after", out.Rest)
	}
	if out.HandBackRefused {
		l.opts.Log.Warn("the revision keeps its partitions despite failures; " +
			"it has worked before, or older members have problems too or cannot take them")
	}
	if out.ShortSessionRefused {
		l.opts.Log.Info("the broker refused a short session for the hand-over; using SessionTimeout")
	}

	if out.Unexpected != wire.None {
		l.unexpected.Warn(l.opts.Log, "the coordinator returned an unexpected error; retrying",
			"error", sarama.KError(out.Unexpected))
	}
	for _, o := range out.Ignored {
		l.ignored.Warn(l.opts.Log, "commit ignored: a higher offset is committed; call Seek to go back",
			"partition", partition.Name(o.Partition), "offset", o.Offset, "committed", o.Committed)
	}
	if out.Retrying != nil {
		l.opts.Trouble(fmt.Errorf("the coordinator refused a heartbeat; retrying: %w", out.Retrying))
	}
	if len(out.Deferred) > 0 {
		l.opts.Log.Info("waiting for running members to start partitions", "topics", out.Deferred)
	}
	for _, err := range out.Trouble {
		l.opts.Trouble(err)
	}

	switch plain := out.Plain; {
	case plain == nil:
	case plain.Code == wire.None:
		l.opts.Trouble(fmt.Errorf("a description of the group has %d bytes, too large for each of %d members to "+
			"fetch; partitions move without hand-over", plain.Bytes, plain.Members))
	default:
		l.opts.Trouble(fmt.Errorf("describing the group failed; partitions move without hand-over: %w", plain.Code))
	}
}

func (l *Loop) outageCause(in membership.Input) error {
	switch in.(type) {
	case membership.Disconnected:
		return l.parts.Client.LastError()
	case membership.Replied:
		return errMoved
	}
	return errSilent
}

func (l *Loop) updateHealth(state membership.State) {
	was, stable := l.health.Load(), state == membership.Stable
	if stable {
		l.opts.Problems.Clear(l)
	} else if was.state == membership.Stable {
		grace := 2 * l.opts.RebalanceTimeout
		l.opts.Problems.Set(l, grace, fmt.Errorf("%w within %v", errEndlessRebalance, grace))
	}

	l.health.Store(&health{state: state, joined: was.joined || stable, unavailable: !l.outage.since.IsZero()})
}

// Problems returns the reasons why the member is not ready, with membership
// problems first. It omits problems that merely result from a rebalance or a
// coordinator outage.
func (l *Loop) Problems() (errs []error) {
	h := l.health.Load()
	switch {
	case l.Stopped() || l.opts.Shutdown.HasBegun():
		errs = append(errs, errors.New("consumer: shutting down"))
	case !h.joined:
		errs = append(errs, errors.New("consumer: has not joined the group yet"))
	case h.unavailable || h.state == membership.Rediscovering || h.state == membership.Discovering:
		errs = append(errs, errors.New("consumer: the group's coordinator cannot be reached"))
	case l.Status().Generation == strategy.NoGeneration:
		errs = append(errs, errors.New("consumer: removed from the group and not yet rejoined"))
	case l.Status().AwaitsTrial:
		errs = append(errs, errors.New("consumer: has no partitions yet, and its revision has not proven itself"))
	case l.Status().Problem != nil:
		errs = append(errs, fmt.Errorf("consumer: %w", l.Status().Problem))
	}

	return append(errs, slices.DeleteFunc(l.opts.Problems.Errors(), func(err error) bool {
		// A rebalance delays commits, and a coordinator outage delays a
		// rebalance.
		return errors.Is(err, commit.ErrPending) && h.state != membership.Stable ||
			errors.Is(err, errEndlessRebalance) && h.unavailable
	})...)
}

// WatchNetwork cuts a shutdown short if its hand-over has outlived the network,
// as behind a sidecar that exits first. That is assumed once probe, which must
// try all brokers, has failed for the given time.
func (l *Loop) WatchNetwork(ctx context.Context, patience time.Duration, probe func(context.Context) error) {
	select {
	case <-l.opts.Shutdown.Begun:
	case <-ctx.Done():
	}

	reachedAt := time.Now()
	for wait.Sleep(ctx, time.Second) {
		var err error
		if status := l.Status(); status.State == membership.Leaving && status.Coordinator < 0 {
			probing, cancel := context.WithTimeout(ctx, patience)
			err = probe(probing)
			cancel()
		}
		switch {
		case err == nil:
			reachedAt = time.Now()
		case time.Since(reachedAt) >= patience && ctx.Err() == nil:
			l.Post(func() { l.cutOff(err) })
			return
		}
	}
}

func (l *Loop) cutOff(cause error) {
	out := l.try(membership.CutOff{})
	if out.CutOff {
		l.opts.Log.Error("all brokers became unreachable during the hand-over; stopping without a last commit. "+
			"A proxy or sidecar must outlive the consumer", "error", cause)
	}
}

const (
	// refusalPatience is how long refusals may last without a warning. A
	// coordinator that moves or loads causes a few.
	refusalPatience = 5 * time.Second
	refusalReminder = 30 * time.Second
)

// refusals is a series of errors that has kept the member from joining.
type refusals struct{ since, warnAt time.Time }

// trackRefusals warns now and then while the member retries errors on its way
// into the group.
func (l *Loop) trackRefusals(in membership.Input) {
	r := &l.refusals
	reply, _ := in.(membership.Replied)
	request, code := refusalOf(reply.Body)
	switch state := l.Status().State; {
	case state == membership.Stable, state == membership.Leaving:
		*r = refusals{}
	case code == wire.None:
	case r.since.IsZero():
		*r = refusals{since: time.Now(), warnAt: time.Now().Add(refusalPatience)}
	case !time.Now().Before(r.warnAt):
		r.warnAt = time.Now().Add(refusalReminder)
		l.opts.Log.Warn("joining the group failed; retrying",
			"request", request, "error", sarama.KError(code), "for", time.Since(r.since).Round(time.Second))
	}
}

// refusalOf returns a response's error, unless that is a step of a rebalance.
func refusalOf(reply wire.Reply) (request string, code wire.Code) {
	switch r := reply.(type) {
	case wire.FindCoordinatorReply:
		return "FindCoordinator", r.Code
	case wire.JoinReply:
		if r.Code != wire.MemberIDRequired {
			return "JoinGroup", r.Code
		}
	case wire.SyncReply:
		if r.Code != wire.RebalanceInProgress {
			return "SyncGroup", r.Code
		}
	case wire.ConsumerHeartbeatReply:
		if r.Code.Kind() == wire.Transient || r.Code.Kind() == wire.Moved { // the machine reports the others
			return "ConsumerGroupHeartbeat", r.Code
		}
	}
	return "", wire.None
}
