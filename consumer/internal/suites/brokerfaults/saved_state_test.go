package brokerfaults_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// savedState returns a PartitionState with Save, whose Load calls load.
func savedState(load func(*callbacks.Assignment, strategy.TopicPartition) error) callbacks.Callbacks {
	return &callbacks.PartitionState[int]{
		Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (int, error) {
			return 0, load(a, p)
		},
		Save: func(context.Context, *callbacks.Revocation, strategy.TopicPartition, int) error { return nil },
	}
}

func noStart(*callbacks.Assignment, strategy.TopicPartition) error { return nil }

func TestSavedStateWithoutAStartIsRefused(t *testing.T) {
	forEachGroupAndAPI(t, func(w *world, s setup) {
		w.produceAll(4, 3)
		allButOne := savedState(func(a *callbacks.Assignment, p strategy.TopicPartition) error {
			if p == at(2) {
				return nil
			}
			return a.SetStart(p, offset(0))
		})
		s.config.Callbacks = callbacks.Timeout(allButOne, time.Minute)
		s.config.RetryAssign = true

		a := w.start(s)

		a.expectFailure("load orders-2: misconfigured: the PartitionState has Save but no start")
		if err := a.Result(); !errors.Is(err, callbacks.ErrMisconfigured) || len(a.Handled()) > 0 {
			w.t.Errorf("Run() = %v after %d records, want ErrMisconfigured before any", err, len(a.Handled()))
		}
	})
}

func TestSavedStateThatResumesRightlyIsAccepted(t *testing.T) {
	startAll := callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) (err error) {
		for p := range callbacks.Each(a.Added) {
			err = errors.Join(err, a.SetStart(p, offset(0)))
		}
		return err
	}}

	for name, configure := range map[string]func(*setup){
		"without Save": func(s *setup) { s.config.Callbacks = &callbacks.PartitionState[int]{} },
		"manual commits": func(s *setup) {
			s.config.Callbacks = savedState(noStart)
			s.config.Commits = consumer.CommitManual
		},
		"manual commits of a Sarama handler": func(s *setup) {
			s.api = viaSarama
			s.config.Callbacks = savedState(noStart)
			s.config.Commits = consumer.CommitManual
		},
		"the zero start": func(s *setup) {
			s.config.Callbacks = savedState(func(a *callbacks.Assignment, p strategy.TopicPartition) error {
				return a.SetStart(p, callbacks.Start{})
			})
		},
		"a start from an earlier callback": func(s *setup) {
			s.config.Callbacks = callbacks.Chain(startAll, callbacks.Timeout(savedState(noStart), time.Minute))
		},
		"a start from a later callback": func(s *setup) {
			s.config.Callbacks = callbacks.Chain(savedState(noStart), startAll)
		},
		"a seek": func(s *setup) {
			s.config.Callbacks = savedState(func(a *callbacks.Assignment, p strategy.TopicPartition) error {
				return a.SeekFunc(p, offset(0))
			})
		},
		"a pause, and a seek in the background": func(s *setup) {
			var c *consumer.Consumer
			s.built = func(built *consumer.Consumer) { c = built }
			s.config.Callbacks = savedState(func(_ *callbacks.Assignment, p strategy.TopicPartition) error {
				time.AfterFunc(time.Second, func() { _ = errors.Join(c.Seek(p, offset(0)), c.Resume(p)) })
				return c.Pause(p)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 2, 3, func(w *world) {
				var s setup
				configure(&s)

				w.start(s)

				w.expectHandled(time.Minute, append(w.Log(at(0)).Records, w.Log(at(1)).Records...))
			})
		})
	}
}
