package balance_test

import (
	"errors"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/host/edit"
)

// A refusingClient fails to find the group's coordinator.
type refusingClient struct {
	sarama.Client
	err error
}

func (c refusingClient) RefreshCoordinator(string) error { return c.err }

func TestFollowerStopsDescribingOnlyIfTheFailureLasts(t *testing.T) {
	failures := map[error]bool{sarama.ErrGroupAuthorizationFailed: true, sarama.ErrOutOfBrokers: false}
	for failure, lasts := range failures {
		s := newStrategy(t, rangeNamed("r"), quiet)
		s.Client = refusingClient{err: failure}

		_, err := s.Describe(t.Context())

		if err == nil || errors.Is(err, edit.ErrNoGroup) != lasts {
			t.Errorf("Describe after %q = %v, want an error, and ErrNoGroup only if the failure lasts", failure, err)
		}
	}
}
