package membership_test

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/faultsim"
	"github.com/assignkit/assignkit/strategy"
)

// A tamperer changes the requests of a machine and the responses to it.
type tamperer struct {
	faultsim.Machine
	change func(message any) any
}

func (m tamperer) Step(now membership.Time, in membership.Input) membership.Output {
	if r, ok := in.(membership.Replied); ok {
		in = membership.Replied{ID: r.ID, Body: m.change(r.Body).(wire.Reply)}
	}
	out := m.Machine.Step(now, in)
	for i := range out.Requests {
		out.Requests[i].Body = m.change(out.Requests[i].Body).(wire.Request)
	}
	return out
}

func tamper[T any](change func(*T)) faultsim.Faulty {
	return faultsim.Faulty{Wrap: func(m faultsim.Machine) faultsim.Machine {
		return tamperer{m, func(message any) any {
			if v, ok := message.(T); ok {
				change(&v)
				return v
			}
			return message
		}}
	}}
}

// The simulation of the consumer protocol detects tampered messages.
func TestConsumerHistoriesFindFaults(t *testing.T) {
	for _, c := range []struct {
		name   string
		faulty faultsim.Faulty
		report string // a regular expression
	}{
		{"releases early", tamper(func(r *wire.ConsumerHeartbeat) {
			if r.State != nil {
				r.State = new(*r.State)
				r.State.Owned = nil
			}
		}), "both work on|belongs to"},
		{"commits another's partition", tamper(func(r *wire.Commit) {
			r.Offsets = append(slices.Clone(r.Offsets), wire.Offset{
				TopicPartition: strategy.TopicPartition{Topic: "t"}, Offset: 1 << 40,
			})
		}), "belongs to|goes back"},
		{"ignores throttling", tamper(func(r *wire.ConsumerHeartbeatReply) { r.Throttle = 0 }), "throttled"},
		{"beats too often", tamper(func(r *wire.ConsumerHeartbeatReply) { r.Interval /= 2 }), "stable group"},
		{"floods", tamper(func(r *wire.ConsumerHeartbeatReply) { r.Interval = time.Millisecond }), "in a second"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			bad := faultsim.FirstBadConsumer(500, c.faulty)
			if bad == nil {
				t.Fatal("not found")
			}
			if err := bad.Run(c.faulty, false).Faults()[0]; !regexp.MustCompile(c.report).MatchString(err.Error()) {
				t.Errorf("seed %d: %v; want %q", bad.Seed, err, c.report)
			}
		})
	}
}
