package metrics_test

import (
	"errors"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer/internal/groupmetrics"
	"github.com/assignkit/assignkit/consumer/saramawrap/metrics"
)

func TestCollectorNeedsAGroup(t *testing.T) {
	err := prometheus.NewRegistry().Register(metrics.New(metrics.Config{}))
	if !errors.Is(err, groupmetrics.ErrNoGroup) {
		t.Errorf("Register = %v, want ErrNoGroup", err)
	}
}
