package host

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// If a signal function returns just as it times out, the next measurement must
// still call it.
func TestReturnsAsItTimesOut(t *testing.T) {
	calls := 0
	settings := strategy.Signals{Interval: time.Hour, MaxAge: time.Hour, Measure: []strategy.Signal{{
		Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			calls++
			return map[string][]float64{"orders": {1}}, nil
		},
	}}}
	c := NewMember(t.Context(), nil, Options{Signals: &settings}).collector
	scope := signals.Scope{OfPartitions: []string{"mood"}, Topics: []strategy.Topic{{Name: "orders", Partitions: 1}}}
	c.setScopeLocked(scope)
	custom := c.custom["mood"]
	custom.overdue.Store(true)
	if err := c.measureCustom(t.Context(), custom, &scope, 1); err != nil || calls != 1 {
		t.Errorf("it was called %d times: %v", calls, err)
	}
	c.working.Wait()
}
