package brokerfaults_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

func TestPanicInKeyBecomesADeadLetter(t *testing.T) {
	withOrders(t, 1, 3, func(w *world) {
		var handled, dead callLog
		cfg := consumer.Config{Workers: 2, Failure: consumer.FailurePolicy{Retries: -1}}
		cfg.Parallel.Key = func(m *consumer.Message) []byte {
			if m.Offset == 1 {
				spoil(m)
				panic(errPoison)
			}
			return nil
		}
		cfg.Failure.DeadLetter = func(_ context.Context, m *consumer.Message, err error) error {
			if !errors.Is(err, errPoison) || m.Value == nil {
				t.Errorf("DeadLetter got value %q and error %v", m.Value, err)
			}
			dead.add(m)
			return nil
		}
		w.start(setup{config: cfg, handle: handled.handle})
		handled.expect(w, 0, 2)
		dead.expect(w, 1)
		w.expectCommitted(at(0), 3)
	})
}

// A stuckLog blocks on the lines about probing, until ctx ends.
type stuckLog struct {
	slog.Handler
	ctx context.Context
}

func (l stuckLog) Enabled(context.Context, slog.Level) bool { return true }
func (l stuckLog) WithAttrs([]slog.Attr) slog.Handler       { return l }

func (l stuckLog) Handle(_ context.Context, r slog.Record) error {
	if strings.Contains(r.Message, "probing") {
		<-l.ctx.Done()
	}
	return nil
}

func TestStuckLoggerStopsNoWorker(t *testing.T) {
	withOrders(t, 1, 50, func(w *world) {
		cfg := consumer.Config{Workers: 2, Logger: slog.New(stuckLog{slog.DiscardHandler, w.t.Context()})}
		cfg.Failure.Retries = -1
		var done callLog
		w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
			if time.Since(w.began) < 10*time.Second {
				return errSink
			}
			done.add(m)
			return nil
		}})
		done.expect(w, offsets(0, 50)...)
	})
}

func TestCloseWithAStuckPreparation(t *testing.T) {
	for _, stuck := range []string{"OnPrepare", "OnDiscard", "neither"} {
		t.Run(stuck, func(t *testing.T) {
			withOrders(t, 2, 1, func(w *world) {
				called := make(chan struct{}, 2)
				callback := func(name string) func(context.Context, *callbacks.Preparation) error {
					return func(ctx context.Context, _ *callbacks.Preparation) error {
						called <- struct{}{}
						if name == stuck {
							ctx = w.t.Context()
						}
						<-ctx.Done()
						return nil
					}
				}
				w.start(setup{})
				time.Sleep(10 * time.Second)
				funcs := callbacks.Funcs{OnPrepare: callback("OnPrepare"), OnDiscard: callback("OnDiscard")}
				b := w.start(setup{config: consumer.Config{Callbacks: funcs}})
				<-called
				began := time.Now()
				err := b.consumer.Close()
				if took := time.Since(began); took > serviceCloseTimeout {
					t.Errorf("Close took %v", took)
				}
				if stuck == "neither" {
					w.must(err)
					return
				}
				if !errors.Is(err, consumer.ErrUnclean) || !strings.Contains(err.Error(), stuck+" of orders-") {
					t.Errorf("Close returned %v", err)
				}
			})
		})
	}
}
