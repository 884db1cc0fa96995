package transact_test

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestCloseOnCommitsTheBatchInFlight(t *testing.T) {
	embeddedtest.Virtual(t, testCloseOnCommitsTheBatchInFlight)
}

func testCloseOnCommitsTheBatchInFlight(t *testing.T) {
	c := startCluster(t, 1, 3)
	s, err := transact.New(config(c, "a"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	released := make(chan struct{})
	running := s.CloseOn(ctx, func() { close(released) })
	err = s.Run(running, func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
		interrupt()
		<-released
		return copying(ctx, b, o)
	})
	if n := committed(t, c, 1); err != nil || n != 3 {
		t.Errorf("Run returned %v with %d of 3 records committed", err, n)
	}
}

func TestStopDuringTheFirstConnection(t *testing.T) {
	for name, stop := range map[string]func(*transact.Session){
		"session":  (*transact.Session).Stop,
		"consumer": func(s *transact.Session) { s.Consumer().Stop() },
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cfg := config(startCluster(t, 1, 1), "a")
			cfg.Consumer.Brokers = []string{embeddedtest.Silent(t)}
			a := start(t, cfg, copying)
			time.Sleep(time.Second)
			began := time.Now()
			stop(a.Session)
			if err := a.Result(); err != nil || time.Since(began) > 0 {
				t.Errorf("Run returned %v after %v", err, time.Since(began))
			}
		})
	}
}
