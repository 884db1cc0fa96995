package saramawrap_test

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// A breaker is a handler that panics once in Setup or Cleanup. Its claims end
// at once.
type breaker struct {
	in     string
	broken atomic.Bool
	last   context.Context // of the latest session
}

func (b *breaker) call(name string, s sarama.ConsumerGroupSession) error {
	b.last = s.Context()
	if name == b.in && !b.broken.Swap(true) {
		panic(errStore)
	}
	return nil
}

func (b *breaker) Setup(s sarama.ConsumerGroupSession) error   { return b.call("Setup", s) }
func (b *breaker) Cleanup(s sarama.ConsumerGroupSession) error { return b.call("Cleanup", s) }

func (*breaker) ConsumeClaim(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim) error {
	return nil
}

func TestPanicGetsOnLost(t *testing.T) {
	for _, call := range []string{"Setup", "Cleanup"} {
		t.Run(call, func(t *testing.T) {
			r := newRig(t, 1, 0)
			a := &app{Member: membertest.New(t, "a")}
			var logs apitest.Log
			logger := slog.New(slog.NewTextHandler(&logs, nil))
			options := saramawrap.Options{Callbacks: a.WatchCallbacks(nil), Logger: logger}
			group, err := options.NewConsumerGroup(r.addrs, r.name, r.config())
			r.must(err)
			defer group.Close()
			handler := &breaker{in: call}
			consume := func() (recovered any) {
				defer func() { recovered = recover() }()
				r.must(group.Consume(t.Context(), []string{r.name}, handler))
				return nil
			}

			first := consume()
			ended := handler.last.Err() != nil
			second := consume()

			if got, want := []any{first, second}, []any{errStore, nil}; !slices.Equal(got, want) {
				t.Errorf("the calls of Consume panicked with %v, want %v", got, want)
			}
			if !ended {
				t.Error("the session outlives its panic, want it ended")
			}
			if logs.Count("panic_test.go") == 0 {
				t.Errorf("log = %s, want the panic's stack", &logs)
			}
			a.expectSteps("assign lost(failed) assign revoke")
		})
	}
}

// A recoverer turns a panic of Setup or Cleanup into an error. Sarama would not
// end the session otherwise.
type recoverer struct {
	sarama.ConsumerGroupHandler
	recovered any
}

func (r *recoverer) call(f func(session) error, s session) (err error) {
	defer func() {
		if value := recover(); value != nil {
			r.recovered = value
			err = errStore
		}
	}()
	return f(s)
}

func (r *recoverer) Setup(s session) error   { return r.call(r.ConsumerGroupHandler.Setup, s) }
func (r *recoverer) Cleanup(s session) error { return r.call(r.ConsumerGroupHandler.Cleanup, s) }

func TestPanicOfAWrappedHandlerGetsOnLost(t *testing.T) {
	for _, call := range []string{"Setup", "Cleanup"} {
		t.Run(call, func(t *testing.T) {
			r := newRig(t, 1, 0)
			a := &app{Member: membertest.New(t, "a")}
			var s setup
			s.Callbacks = a.WatchCallbacks(nil)
			l := r.newLibrary(s, true)
			group, err := sarama.NewConsumerGroup(r.addrs, r.name, l.config)
			r.must(err)
			defer group.Close()
			handler := &recoverer{ConsumerGroupHandler: l.attachment.Wrap(&breaker{in: call})}

			_ = group.Consume(t.Context(), []string{r.name}, handler) // it returns the recoverer's error

			if handler.recovered != any(errStore) {
				t.Errorf("the wrapped handler panicked with %v, want the handler's value", handler.recovered)
			}
			a.expectSteps("assign lost(failed)")
		})
	}
}
