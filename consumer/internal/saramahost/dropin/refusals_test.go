package dropin

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Each error occurs once a second, and the patience is 2 s and two attempts.
func TestLastingRefusals(t *testing.T) {
	const loading = sarama.ErrOffsetsLoadInProgress
	for want, list := range map[string][]error{
		"[false false true false]":       {loading, io.EOF, sarama.ErrNotCoordinatorForConsumer, loading},
		"[false false false false]":      {loading, loading, nil, loading},
		"[false false false false true]": {loading, sarama.ErrRebalanceInProgress, loading, loading, loading},
		"[true]":                         {sarama.ErrGroupAuthorizationFailed},
		"[false]":                        {sarama.ErrFencedInstancedId}, // the member ends, and reports it
	} {
		tune.Bubble(t, func(t *testing.T) {
			r := refusals{}
			limit := func() patience { return patience{attempts: 2, seconds: 2} }
			var got []bool
			for _, err := range list {
				r.lasting(kmsg.FindCoordinator, nil, limit) // other requests do not matter
				got = append(got, r.lasting(kmsg.JoinGroup, err, limit))
				time.Sleep(time.Second)
			}
			(&parttest.Journal{T: t}).Equal(got, want)
		})
	}
}

// The member starts a moment before the Consume that made it waits for it.
func TestRefusalBeforeTheFirstWaitCounts(t *testing.T) {
	d := New(Options{Config: sarama.NewConfig(), Group: &Group{}})
	d.Outcome(kmsg.JoinGroup, sarama.ErrGroupAuthorizationFailed)
	var got error
	d.setJoining(&joining{caller: t.Context(), refuse: func(cause error) { got = cause }})
	if !errors.Is(got, sarama.ErrGroupAuthorizationFailed) {
		t.Errorf("Consume ends with %v, want the denial", got)
	}
}
