package consumer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/strategy"
)

// Signals configures how the group's leader measures the values that assignors
// use; see [strategy.SignalUser]. It measures only the signals of the group's
// assignor. Two partition signals are built in:
//
//   - [strategy.SignalLag] is the number of offsets from the committed offset to
//     the end of the log. Without a committed offset, it counts from
//     [Config.Start]. With read-committed isolation, open transactions do not
//     count.
//   - [strategy.SignalRate] is the number of new offsets per second since the
//     previous measurement.
//
// Members report [strategy.SignalUptime] themselves, if one of their assignors
// uses it.
//
// An assignment waits at most Timeout for a measurement. The assignor then runs
// without the missing values, which is reported as [SignalMissing]. All rounds of
// one rebalance see the same values, unless they are older than MaxAge.
//
// While the group is stable, the leader runs the assignor after each measurement,
// and discards the result. If that would move a partition twice in a row, it
// triggers a rebalance. A change of [strategy.SignalActive] needs only one such
// trial. If a trial times out, there are no more until the next assignment.
type Signals struct {
	// Measure lists the application's own signals. One named "lag" or "rate"
	// replaces the built-in one.
	Measure []Signal
	// Interval is the time between two measurements. 0: 30 s
	Interval time.Duration
	// Timeout is how long an assignment waits for a measurement, if earlier values
	// are missing or too old. 0: 1 s, or a sixth of RebalanceTimeout if that is
	// less.
	Timeout time.Duration
	// MaxAge is how long a measured value stays usable. 0: twice Interval
	MaxAge time.Duration
	// HoldDown is the minimum time between two rebalances that signals trigger. It
	// doubles, up to 64 times, after each such rebalance that does not settle the
	// group. Negative: signals trigger none, and count only in other rebalances.
	// 0: 5 min
	HoldDown time.Duration
}

// A Signal is a value that the application measures, with one of two functions.
// The leader calls the function on its own goroutine, after each Interval and when
// an assignment needs it. One member never makes two calls at once, but members
// that share a function may.
//
// The context ends when the result would be too late or is no longer needed. A
// function that does not return then is not called again until it does. Errors,
// panics and invalid values are reported as [SignalTrouble], and the last good
// values are used until MaxAge.
type Signal struct {
	Name string // as assignors know it, such as [strategy.SignalActive]

	// Partitions returns a finite number for each partition, by topic. Topics that
	// it leaves out have no value.
	Partitions func(ctx context.Context, topics []strategy.Topic) (map[string][]float64, error)
	// Members returns a finite number for each member, by id. Members that it
	// leaves out have no value.
	Members func(ctx context.Context, members []strategy.Member) (map[string]float64, error)
}

// validate fills defaults in, for a group whose members wait for a plan for so long.
func (s *Signals) validate(rebalance time.Duration) error {
	var errs []error
	seen := map[string]bool{}
	for i, m := range s.Measure {
		switch {
		case m.Name == "":
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure[%d] has no name", i))
		case seen[m.Name]:
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure has two signals with the name %q", m.Name))
		case m.Name == strategy.SignalUptime:
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure: members report %q themselves; give the "+
				"signal another name", m.Name))
		case (m.Partitions == nil) == (m.Members == nil):
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure: %q needs one of Partitions and Members", m.Name))
		case m.Members != nil && (m.Name == strategy.SignalLag || m.Name == strategy.SignalRate || m.Name == strategy.SignalActive):
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure: %q names a partition signal; "+
				"give the member signal another name", m.Name))
		}
		seen[m.Name] = true
	}
	if s.Interval == 0 {
		s.Interval = 30 * time.Second
	}
	for _, d := range []struct {
		name  string
		value *time.Duration
		zero  time.Duration
	}{{"Interval", &s.Interval, 0}, {"Timeout", &s.Timeout, max(time.Millisecond, min(time.Second, rebalance/6))}, {"MaxAge", &s.MaxAge, s.Interval + min(s.Interval, math.MaxInt64-s.Interval)}} {
		if *d.value == 0 {
			*d.value = d.zero
		}
		if *d.value < time.Millisecond {
			errs = append(errs, fmt.Errorf("consumer: Signals.%s is %v; the minimum is %v", d.name, *d.value,
				time.Millisecond))
		}
	}
	if s.HoldDown == 0 {
		s.HoldDown = 5 * time.Minute
	}
	return errors.Join(errs...)
}

func (s *Signals) options() leader.SignalOptions {
	o := leader.SignalOptions{Interval: s.Interval, Timeout: s.Timeout, MaxAge: s.MaxAge, HoldDown: s.HoldDown}
	for _, custom := range s.Measure {
		o.Custom = append(o.Custom, leader.Signal(custom))
	}
	return o
}
