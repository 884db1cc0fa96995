package signals

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Complete validates a member's settings and fills in their defaults. Its
// errors begin with the name of the host's package. rebalance is the time that
// the group allows for a rebalance, of which the wait for signals takes only a
// small part.
func Complete(s *strategy.Signals, host string, rebalance time.Duration) error {
	var errs []error
	seen := map[string]bool{}
	for i, signal := range s.Measure {
		switch {
		case signal.Name == "":
			errs = append(errs, fmt.Errorf("%s: Signals.Measure[%d] has no name", host, i))
		case seen[signal.Name]:
			errs = append(errs,
				fmt.Errorf("%s: Signals.Measure has two signals with the name %q", host, signal.Name))
		case signal.Name == strategy.SignalUptime:
			errs = append(errs, fmt.Errorf("%s: Signals.Measure: members report %q themselves; give the "+
				"signal another name", host, signal.Name))
		case (signal.Partitions == nil) == (signal.Members == nil):
			errs = append(errs,
				fmt.Errorf("%s: Signals.Measure: %q needs exactly one of Partitions and Members", host, signal.Name))
		case signal.Members != nil && isPartitionSignal(signal.Name):
			errs = append(errs, fmt.Errorf("%s: Signals.Measure: %q names a partition signal; "+
				"give the member signal another name", host, signal.Name))
		}
		seen[signal.Name] = true
	}

	s.Interval = cmp.Or(s.Interval, 30*time.Second)

	// By default, a value stays usable until the second measurement after it.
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
		*field.value = cmp.Or(*field.value, field.preset)
		if *field.value < time.Millisecond {
			errs = append(errs,
				fmt.Errorf("%s: Signals.%s is %v; the minimum is %v", host, field.name, *field.value, time.Millisecond))
		}
	}

	// HoldDown has no minimum, because a negative value means that signals
	// trigger no rebalance.
	s.HoldDown = cmp.Or(s.HoldDown, 5*time.Minute)
	return errors.Join(errs...)
}

// isPartitionSignal reports whether the name is reserved for a partition
// signal.
func isPartitionSignal(name string) bool {
	return name == strategy.SignalLag || name == strategy.SignalRate || name == strategy.SignalActive
}
