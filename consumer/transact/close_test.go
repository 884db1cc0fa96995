package transact_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Close and Run return a CommitError if the last transaction does not finish in
// time during shutdown.
func TestCloseReturnsTheLastTransaction(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		midway, release := make(chan struct{}), make(chan struct{})
		a := startWith(t, config(startCluster(t, 1, 10), "a"), copying, func(s *transact.Session) {
			s.Midway(sync.OnceFunc(func() { close(midway); <-release }))
		})
		<-midway
		closed := a.Consumer().Close()
		close(release)
		for name, err := range map[string]error{"Close": closed, "Run": a.Result()} {
			if _, ok := errors.AsType[*callbacks.CommitError](err); !ok || !errors.Is(err, consumer.ErrUnclean) {
				t.Errorf("%s returned %v, want a CommitError and ErrUnclean", name, err)
			}
		}
		if got := a.noted(); !slices.Equal(got, []string{"assign 1", "lost(failed) 1"}) {
			t.Errorf("the callbacks are %q", got)
		}
	})
}

func TestCloseInterruptsAThrottle(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 5)
		throttled := answer(t, c, kmsg.AddOffsetsToTxn, 1, func(r kmsg.Request) kmsg.Response {
			response := r.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
			response.ThrottleMillis = 25_000
			return response
		})
		cfg := config(c, "a")
		cfg.Consumer.CloseTimeout = 6 * time.Second
		a := start(t, cfg, copying)
		embeddedtest.Eventually(t, "a throttle", func() bool { return throttled.Load() > 0 })
		began := time.Now()
		a.Stop()
		err := a.Result()
		if took := time.Since(began); took > 6*time.Second || strings.Contains(fmt.Sprint(err), "aborting") {
			t.Errorf("Run returned %v after %v, want an aborted transaction within 6s", err, took)
		}
	})
}
