package brokerfaults_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// shutdowns start a client that calls work for each record, and return its
// Shutdown method.
var shutdowns = map[string]func(w *world, work func()) func(context.Context) error{
	"Consumer": func(w *world, work func()) func(context.Context) error {
		return w.start(setup{handle: func(*consumer.Message) { work() }}).consumer.Shutdown
	},
	"Reader": func(w *world, work func()) func(context.Context) error {
		r, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers: []string{sim.Bootstrap}, Ranges: []consumer.Range{{Topic: orders}},
			Sarama: saramaConfig(w.NewClient("reader")), Logger: slog.New(slog.DiscardHandler),
		})
		w.must(err)
		go r.Run(w.t.Context(), func(context.Context, *consumer.Message) error {
			work()
			return nil
		})
		return r.Shutdown
	},
}

func TestShutdownWaitsInAnotherConsumersCallback(t *testing.T) {
	for name, start := range shutdowns {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 1, 0, func(w *world) {
				began, finished := make(chan struct{}), make(chan struct{})
				shutdown := start(w, func() {
					close(began)
					time.Sleep(5 * time.Second)
					close(finished)
				})
				w.CreateTopic("other", 1)
				funcs := callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
					brief, cancel := context.WithTimeout(ctx, time.Millisecond)
					defer cancel()
					w.expectWrapped(shutdown(brief), context.DeadlineExceeded)
					return shutdown(ctx)
				}}
				other := w.start(setup{config: consumer.Config{Topics: []string{"other"}, Callbacks: funcs}})
				time.Sleep(20 * time.Second)
				w.Produce(at(0), 1)
				<-began
				other.Cancel()
				w.must(other.consumer.Shutdown(w.t.Context()))
				select {
				case <-finished:
				default:
					t.Error("Shutdown returned before the handler")
				}
			})
		})
	}
}
