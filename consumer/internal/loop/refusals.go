package loop

import (
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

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
