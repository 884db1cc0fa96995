package membership_test

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/faultsim"
)

// A faultyMachine changes the requests of a machine and the responses to it.
type faultyMachine struct {
	faultsim.Machine
	change func(message any) any
}

func (m faultyMachine) Step(now membership.Time, in membership.Input) membership.Output {
	if replied, ok := in.(membership.Replied); ok {
		replied.Body = m.change(replied.Body).(wire.Reply)
		in = replied
	}

	out := m.Machine.Step(now, in)
	for i := range out.Requests {
		out.Requests[i].Body = m.change(out.Requests[i].Body).(wire.Request)
	}
	return out
}

// changeEvery returns a fault that changes every message of type T.
func changeEvery[T any](change func(*T)) faultsim.Faulty {
	changeIfT := func(message any) any {
		typed, ok := message.(T)
		if !ok {
			return message
		}
		change(&typed)
		return typed
	}
	return faultsim.Faulty{Wrap: func(m faultsim.Machine) faultsim.Machine {
		return faultyMachine{Machine: m, change: changeIfT}
	}}
}

func TestSimulationDetectsFaultyConsumer(t *testing.T) {
	tests := map[string]struct {
		fault faultsim.Faulty
		want  string // a regular expression
	}{
		"releases partitions early": {
			fault: changeEvery(func(heartbeat *wire.ConsumerHeartbeat) {
				if heartbeat.State != nil {
					heartbeat.State = new(*heartbeat.State)
					heartbeat.State.Owned = nil
				}
			}),
			want: "both work on|belongs to",
		},
		"commits another member's partition": {
			fault: changeEvery(func(commit *wire.Commit) {
				extra := wire.Offset{TopicPartition: partitionOfT(0), Offset: 1 << 40}
				commit.Offsets = append(slices.Clone(commit.Offsets), extra)
			}),
			want: "belongs to|goes back",
		},
		"ignores throttling": {
			fault: changeEvery(func(reply *wire.ConsumerHeartbeatReply) { reply.Throttle = 0 }),
			want:  "throttled",
		},
		"heartbeats twice as often": {
			fault: changeEvery(func(reply *wire.ConsumerHeartbeatReply) { reply.Interval /= 2 }),
			want:  "stable group",
		},
		"heartbeats every millisecond": {
			fault: changeEvery(func(reply *wire.ConsumerHeartbeatReply) { reply.Interval = time.Millisecond }),
			want:  "in a second",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			bad := faultsim.FirstBad(faultsim.NewConsumerPlan, 500, test.fault)

			if bad == nil {
				t.Fatal("FirstBad() = nil, want a run with a violation")
			}
			got := bad.Run(test.fault, false).Faults()[0]
			if !regexp.MustCompile(test.want).MatchString(got.Error()) {
				t.Errorf("seed %d: Faults()[0] = %v, want a match of %q", bad.Seed, got, test.want)
			}
		})
	}
}
