package membership_test

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// In wantEpochs, 1 is an ordinary heartbeat, 0 joins and -1 leaves.
func TestConsumerRecoversFromHeartbeatErrors(t *testing.T) {
	const unknownServerError wire.Code = -1
	tests := map[wire.Code]struct {
		wantEpochs     []int32
		wantLost       bool
		wantLookups    int
		wantDenial     bool // the member reports the error and refreshes its metadata
		wantUnexpected wire.Code
	}{
		wire.RequestTimedOut:          {wantEpochs: []int32{1, 1}},
		wire.NetworkException:         {wantEpochs: []int32{1, 1}},
		wire.CoordinatorLoading:       {wantEpochs: []int32{1, 1}},
		wire.TopicAuthorizationFailed: {wantEpochs: []int32{1, 1}, wantDenial: true},
		wire.CoordinatorNotAvailable:  {wantEpochs: []int32{1, 1}, wantLookups: 1},
		wire.NotCoordinator:           {wantEpochs: []int32{1, 1}, wantLookups: 1},
		unknownServerError:            {wantEpochs: []int32{1, 1}, wantLookups: 1, wantUnexpected: unknownServerError},
		wire.UnknownMemberID:          {wantEpochs: []int32{1, 0}, wantLost: true},
		wire.GroupIDNotFound:          {wantEpochs: []int32{1, 0}, wantLost: true},
		wire.FencedMemberEpoch:        {wantEpochs: []int32{1, -1, 0}, wantLost: true},
	}
	for code, test := range tests {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{})

			r.heartbeatCodes = []wire.Code{code}
			r.run(brokerInterval + time.Second)

			r.wantEpochs(test.wantEpochs...)
			r.wantCalled(membership.Lost, test.wantLost)
			r.wantCount("coordinator lookups", r.lookups, test.wantLookups)
			r.wantOwned("t[0-1]")
			if r.heartbeatsAt[1] == r.heartbeatsAt[0] {
				t.Errorf("times of heartbeats = %v, want a pause after the first", r.heartbeatsAt)
			}
			if last := r.heartbeats[len(r.heartbeats)-1]; last.State == nil {
				t.Errorf("last heartbeat = %+v, want a full one", last)
			}
			if r.unexpected != test.wantUnexpected {
				t.Errorf("Step().Unexpected = %v, want %v", r.unexpected, test.wantUnexpected)
			}
			if reported := r.retrying != nil; reported != test.wantDenial {
				t.Errorf("Step().Retrying = %v, want an error: %t", r.retrying, test.wantDenial)
			}
			if refreshed := r.refreshes > 0; refreshed != test.wantDenial {
				t.Errorf("number of metadata refreshes = %d, want any: %t", r.refreshes, test.wantDenial)
			}
		})
	}
}

func TestConsumerEndsOnFatalHeartbeatErrors(t *testing.T) {
	codes := []wire.Code{
		wire.GroupAuthorizationFailed, wire.UnsupportedVersion, wire.GroupMaxSizeReached, wire.FencedInstanceID,
		wire.InvalidGroupID, wire.InconsistentGroupProtocol, wire.UnsupportedAssignor, wire.InvalidRequest,
	}
	for _, code := range codes {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{})

			r.heartbeatCodes = []wire.Code{code}
			r.run(time.Minute)

			r.wantEnd(code)
			r.wantCalled(membership.Lost, true)
			r.wantEpochs(1)
		})
	}
}

func TestConsumerSendsFullHeartbeatsForOneSessionAfterFailure(t *testing.T) {
	r := newJoinedRig(t, membership.Config{Session: 18 * time.Second})

	r.heartbeatCodes = []wire.Code{wire.RequestTimedOut}
	r.run(26 * time.Second)

	var full []bool
	for _, heartbeat := range r.heartbeats {
		full = append(full, heartbeat.State != nil)
	}
	// The first heartbeat fails at 5 s. Its retry and the next three, which are
	// 5 s apart, fall within the session of 18 s.
	if want := []bool{false, true, true, true, true, false}; !slices.Equal(full, want) {
		t.Errorf("full heartbeats = %v, want %v", full, want)
	}
}

func TestConsumerHeartbeatSettingOnlyShortensBrokersInterval(t *testing.T) {
	tests := map[string]struct {
		configured    time.Duration
		wantPerMinute int
	}{
		"not set": {wantPerMinute: 12},
		"shorter": {configured: time.Second, wantPerMinute: 60},
		"longer":  {configured: 20 * time.Second, wantPerMinute: 12},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{Heartbeat: test.configured, HandOver: true})

			r.run(time.Minute)

			r.wantCount("heartbeats", len(r.heartbeats), test.wantPerMinute)
			r.wantCount("describe requests", len(r.describesAt), 0)
		})
	}
}

func TestConsumerObeysThrottlingForAtMostThirdOfSession(t *testing.T) {
	// The default session timeout is 45 s.
	tests := map[string]struct{ throttle, want time.Duration }{
		"short throttle": {throttle: 7 * time.Second, want: 7 * time.Second},
		"long throttle":  {throttle: time.Hour, want: 15 * time.Second},
	}
	for name, test := range tests {
		for _, code := range []wire.Code{wire.None, wire.CoordinatorLoading, wire.NotCoordinator} {
			t.Run(name+"/"+code.String(), func(t *testing.T) {
				r := newJoinedRig(t, membership.Config{})
				r.throttle = test.throttle
				r.heartbeatCodes = []wire.Code{code}

				r.run(brokerInterval)
				r.step(membership.Disconnected{Lane: membership.Group})
				r.run(20 * time.Second)

				r.wantHeartbeatPause(test.want)
			})
		}
	}
}

// The heartbeats fail for longer than the rebalance timeout. The next response
// then revokes a partition, which is lost if that timeout may have run.
func TestConsumerCountsRebalanceTimeoutFromHeartbeatThatMayHaveSucceeded(t *testing.T) {
	tests := map[string]struct {
		first, later wire.Code
		wantLost     bool
	}{
		"coordinator loading": {first: wire.CoordinatorLoading, later: wire.CoordinatorLoading},
		"topic denied":        {first: wire.TopicAuthorizationFailed, later: wire.TopicAuthorizationFailed},

		// The next coordinator restarts the timeout.
		"coordinator moved": {first: wire.NotCoordinator, later: wire.CoordinatorLoading},

		// Kafka returns COORDINATOR_NOT_AVAILABLE for a write that times out,
		// which may take effect all the same.
		"write timed out": {first: wire.CoordinatorNotAvailable, later: wire.TopicAuthorizationFailed, wantLost: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{Rebalance: 10 * time.Second})
			r.heartbeatCodes = append([]wire.Code{test.first}, always(test.later)...)
			r.run(brokerInterval + 11*time.Second)

			r.heartbeatCodes = nil
			r.moveTo(peerID, 2)

			r.wantCalled(membership.Lost, test.wantLost)
			r.wantCalled(membership.Revoke, !test.wantLost)
		})
	}
}
