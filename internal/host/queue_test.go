package host

import (
	"log/slog"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestFullQueueKeepsTheLatestCalls(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		q := &Queue{Timeout: time.Second, Log: func() *slog.Logger { return slog.New(slog.DiscardHandler) }}
		q.Add("stuck", func() { time.Sleep(time.Hour) })
		time.Sleep(time.Minute)

		var ran []int
		var all []<-chan struct{}
		for i := range maxQueued + 2 {
			all = append(all, q.Add("later", func() { ran = append(ran, i) }))
		}
		for _, done := range all {
			<-done
		}

		if len(ran) != maxQueued || ran[0] != 2 {
			t.Errorf("got the calls %v, want the last %d", ran, maxQueued)
		}
	})
}
