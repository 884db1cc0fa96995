package balance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// ErrLookup means that the leader could not look up an input that the assignor
// needs. The leader then computes no assignment, because nothing would later
// correct an assignment that was made without the input.
var ErrLookup = errors.New("looking up an input that the assignor needs failed")

// errNotListed stands for the state "Dead". Kafka reports it for a new group
// until that group's first record is replicated.
var errNotListed = errors.New("the coordinator does not list the group yet")

// lookUp gets data that Sarama does not pass to a strategy, within s.Timeout.
// It logs a failure, and returns the last attempt's result. The error is nil
// unless the assignor declares one of the inputs.
func lookUp[T any](s *Strategy, what string, attempt func() (T, error), inputs ...string) (T, error) {
	needed := false
	s.Host.Contain("listing an assignor's inputs", func() {
		declared := strategy.InputsOf(s.Host.Chain)
		needed = slices.ContainsFunc(inputs, func(input string) bool { return slices.Contains(declared, input) })
	})

	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(s.Timeout, host.DefaultTimeout))
	defer cancel()
	for n := 1; ; n++ {
		result, err := guard.Await(ctx, attempt) // Sarama's calls cannot be cancelled
		if err == nil {
			return result, nil
		}

		// An assignor may read an input without declaring it. That is worth a
		// second attempt, because brokers close idle connections, but it is not
		// worth holding the group up during an outage. Only a static leader also
		// waits for a new group to be listed, because that group surely has
		// instance ids. Sarama's MockBroker never lists a group by default.
		again := !transport.Lasts(err) && (needed || n == 1 || errors.Is(err, errNotListed) && s.instanceID() != "")
		if again && wait.Sleep(ctx, wait.Backoff(10*time.Millisecond, 250*time.Millisecond, n)) {
			continue
		}

		s.Host.Logger().Warn("looking up "+what+" failed", "group", s.Group, "error", err)
		if !needed {
			return result, nil
		}
		return result, fmt.Errorf("saramawrap: %w: %s: %w", ErrLookup, what, err)
	}
}
