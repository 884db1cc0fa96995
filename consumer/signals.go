package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/strategy"
)

// Signals configures how the group's leader measures the values that assignors
// use; see [strategy.SignalUser]. The leader measures only the signals that the
// group's assignor uses. Two partition signals are built in:
//
//   - [strategy.SignalLag] is the number of offsets from the committed offset to
//     the end of the log. Without a committed offset, it counts from
//     [Config.Start]. Without ReadUncommitted, open transactions do not
//     count.
//   - [strategy.SignalRate] is the number of new offsets per second since the
//     previous measurement. The first rate counts the records whose timestamps are
//     within the last Interval.
//
// Members report [strategy.SignalUptime] themselves, if one of their assignors
// uses that signal. Members likewise report the load signals, such as
// [strategy.SignalLoadWork].
//
// An assignment waits at most Timeout for a measurement. The assignor then runs
// without the missing values, which is reported as [SignalMissing]. All rounds of
// one rebalance see the same values, unless they are older than MaxAge.
//
// While the group is stable, the leader does a dry run of the assignor after
// each measurement, without applying the result. If two dry runs in a row would
// move partitions, the leader triggers a rebalance. After a change of
// [strategy.SignalActive], one such dry run is enough. While a member has slowed
// down, it takes four. If a dry run times out, the leader runs no more dry runs until
// the next assignment.
//
// Further rules apply:
//
//   - Partitions on an unresponsive broker get their topic's average, if at
//     least half of the topic was measured.
//   - The leader starts no rebalance for signals while it has fewer
//     measurements than it had for the last assignment.
//   - A new leader starts without the delay of HoldDown.
//   - Uptime compares the member's clock with the leader's, and is never
//     negative. A static member that reports it causes a rebalance when it
//     restarts.
type Signals struct {
	// Measure lists the application's own signals. A signal named "lag" or
	// "rate" replaces the built-in signal of that name.
	Measure []Signal
	// Interval is the time between two measurements. The default is 30 s, or 1
	// s if an assignor uses load signals.
	Interval time.Duration
	// Timeout is how long an assignment waits for a measurement, if earlier
	// values are missing or too old. The default is 1 s, or a sixth of
	// RebalanceTimeout if that is less.
	Timeout time.Duration
	// MaxAge is how long a measured value stays usable. The default is twice
	// Interval, or 10 s with the default Interval for load signals.
	MaxAge time.Duration
	// HoldDown is the minimum time between two rebalances that signals trigger.
	// The time doubles after each such rebalance that does not stabilize the
	// assignment, up to 64 times HoldDown. The doubling does not apply once the
	// highest lag of any member has grown by 50%. With load signals, dry runs must
	// propose moves for all that time, and it halves only after two minutes
	// without such a dry run. If HoldDown is negative, neither signals nor a change
	// of rules or a plugin trigger a rebalance, but other rebalances still use
	// them. The default is 5 min, or 3 s if an assignor uses load signals.
	HoldDown time.Duration
}

// A Signal is a value that the application measures. Set either Partitions or
// Members to the function that measures it. The leader calls the function on a
// separate goroutine, once per Interval and whenever an assignment needs the
// value. A member never makes two calls at once, but members that share a
// function may call it concurrently.
//
// The context ends when the result would be too late or is no longer needed. If
// the function keeps running after that, it is not called again until it has
// returned. Errors, panics and invalid values are reported as [SignalTrouble],
// and the last good values are used until they are older than MaxAge.
type Signal struct {
	Name string // the name that assignors use, such as [strategy.SignalActive]

	// Partitions returns a finite number for each partition, by topic. Topics that
	// it leaves out have no value.
	Partitions func(ctx context.Context, topics []strategy.Topic) (map[string][]float64, error)
	// Members returns a finite number for each member, by id. Members that it
	// leaves out have no value.
	Members func(ctx context.Context, members []strategy.Member) (map[string]float64, error)
}

// These defaults apply if an assignor uses load signals. They are shorter than
// the usual defaults, because measured load shows whether a partition really
// needs to move.
const (
	loadInterval = time.Second
	loadMaxAge   = 10 * time.Second
	loadHoldDown = 3 * time.Second
)

// validate fills in the defaults, which depend on the rebalance timeout and on
// whether an assignor uses load signals.
func (s *Signals) validate(rebalance time.Duration, usesLoad bool) error {
	if usesLoad && s.Interval == 0 {
		s.Interval = loadInterval
		s.MaxAge = cmp.Or(s.MaxAge, loadMaxAge)
	}
	if usesLoad {
		s.HoldDown = cmp.Or(s.HoldDown, loadHoldDown)
	}

	var errs []error
	seen := map[string]bool{}
	for i, signal := range s.Measure {
		switch {
		case signal.Name == "":
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure[%d] has no name", i))
		case seen[signal.Name]:
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure has two signals with the name %q", signal.Name))
		case signal.Name == strategy.SignalUptime:
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure: members report %q themselves; give the "+
				"signal another name", signal.Name))
		case (signal.Partitions == nil) == (signal.Members == nil):
			errs = append(errs,
				fmt.Errorf("consumer: Signals.Measure: %q needs one of Partitions and Members", signal.Name))
		case signal.Members != nil && isPartitionSignal(signal.Name):
			errs = append(errs, fmt.Errorf("consumer: Signals.Measure: %q names a partition signal; "+
				"give the member signal another name", signal.Name))
		}
		seen[signal.Name] = true
	}

	if s.Interval == 0 {
		s.Interval = 30 * time.Second
	}
	twoIntervals := s.Interval + min(s.Interval, math.MaxInt64-s.Interval) // capped, so that it cannot overflow
	for _, field := range []struct {
		name   string
		value  *time.Duration
		preset time.Duration
	}{
		{"Interval", &s.Interval, 0},
		{"Timeout", &s.Timeout, max(time.Millisecond, min(time.Second, rebalance/6))},
		{"MaxAge", &s.MaxAge, twoIntervals},
	} {
		if *field.value == 0 {
			*field.value = field.preset
		}
		if *field.value < time.Millisecond {
			errs = append(errs, fmt.Errorf("consumer: Signals.%s is %v; the minimum is %v", field.name, *field.value,
				time.Millisecond))
		}
	}

	// HoldDown has no minimum, because a negative value means that signals
	// trigger no rebalance.
	if s.HoldDown == 0 {
		s.HoldDown = 5 * time.Minute
	}
	return errors.Join(errs...)
}

// isPartitionSignal reports whether the name is reserved for a partition
// signal.
func isPartitionSignal(name string) bool {
	return name == strategy.SignalLag || name == strategy.SignalRate || name == strategy.SignalActive
}

func (s *Signals) options() leader.SignalOptions {
	opts := leader.SignalOptions{Interval: s.Interval, Timeout: s.Timeout, MaxAge: s.MaxAge, HoldDown: s.HoldDown}
	for _, custom := range s.Measure {
		opts.Custom = append(opts.Custom, leader.Signal(custom))
	}
	return opts
}
