package shutdown

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// withState runs a test with a timeout of 30 s, of which 6 s are for leaving.
func withState(t *testing.T, test func(*testing.T, *State)) {
	tune.Bubble(t, func(t *testing.T) {
		s := New(t.Context(), 30*time.Second, 6*time.Second)
		defer s.Release()
		test(t, s)
	})
}

// A step gets the same share whether it begins before or during shutdown.
func TestShares(t *testing.T) {
	only := func(ctx context.Context, _ context.CancelFunc) context.Context { return ctx }
	for name, test := range map[string]struct {
		derive  func(*State) context.Context
		seconds time.Duration
	}{
		"handlers":       {func(s *State) context.Context { return s.Handlers }, 30},
		"a step":         {func(s *State) context.Context { return only(s.Step(s.Callbacks, false)) }, 12},
		"the last step":  {func(s *State) context.Context { return only(s.Step(s.Callbacks, true)) }, 24},
		"an assignment":  {func(s *State) context.Context { return only(s.Assigning(s.Callbacks)) }, 10},
		"part of a step": {func(s *State) context.Context { return only(Part(only(s.Assigning(s.Callbacks)), .5)) }, 5},
	} {
		withState(t, func(t *testing.T, s *State) {
			before := test.derive(s)
			time.Sleep(time.Hour)
			s.Begin()
			during := test.derive(s)
			time.Sleep(test.seconds*time.Second - 1)
			s.Begin() // this must not extend the deadline
			if before.Err() != nil || during.Err() != nil {
				t.Errorf("%s ended early", name)
			}
			time.Sleep(time.Nanosecond)
			synctest.Wait()
			if !errors.Is(context.Cause(before), ErrTimeout) || during.Err() == nil {
				t.Errorf("%s: got %v and %v at the deadline", name, context.Cause(before), during.Err())
			}
		})
	}
}

func TestPhases(t *testing.T) {
	withState(t, func(t *testing.T, s *State) {
		began := time.Now()
		later := began.Add(time.Hour)
		if s.Overdue() || !s.Deadline(later).Equal(later) {
			t.Error("there is a deadline before shutdown")
		}
		s.Begin()
		<-s.Hurry
		if got := time.Since(began); got != 15*time.Second || s.Overdue() {
			t.Errorf("handlers are hurried after %v; overdue: %v", got, s.Overdue())
		}
		<-s.Callbacks.Done()
		if !s.Overdue() || !s.Deadline(later).Equal(time.Now()) || !s.Deadline(began).Equal(began) {
			t.Errorf("the deadline is %v, at %v", s.Deadline(later), time.Now())
		}
	})
}

func TestCallbacksOutliveRunsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := New(ctx, time.Minute, time.Second)
	defer s.Release()
	cancel()
	if s.Handlers.Err() == nil || s.Callbacks.Err() != nil {
		t.Errorf("handlers: %v; callbacks: %v", s.Handlers.Err(), s.Callbacks.Err())
	}
}

func TestOnlyFailuresOfShutdownAreReported(t *testing.T) {
	withState(t, func(t *testing.T, s *State) {
		s.Report(io.EOF)
		s.Begin()
		Of(s.Callbacks).Report(io.ErrShortWrite)
		if err := s.Err(); errors.Is(err, io.EOF) || !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("got %v", err)
		}
	})
}

func TestAwaitWorkers(t *testing.T) {
	for _, test := range []struct {
		used, takes time.Duration
		want        error
	}{
		{0, Grace - 1, nil}, {0, Grace + 1, ErrUnclean},
		{time.Minute, time.Millisecond, nil}, {time.Minute, Grace / 2, ErrUnclean},
	} {
		withState(t, func(t *testing.T, s *State) {
			s.Begin()
			time.Sleep(test.used)
			s.Workers.Go(func() { time.Sleep(test.takes) })
			defer s.Workers.Wait()
			if err := s.AwaitWorkers(); !errors.Is(err, test.want) {
				t.Errorf("%+v: got %v", test, err)
			}
		})
	}
}

func TestOn(t *testing.T) {
	for when, want := range map[string]string{"before": "release stop", "later": "release stop", "never": "release"} {
		tune.Bubble(t, func(t *testing.T) {
			signal, raise := context.WithCancel(t.Context())
			defer raise()
			if when == "before" {
				raise()
			}
			calls, ended := "", make(chan struct{})
			ctx := On(signal, func() { calls += "release" }, func() { calls += " stop" }, ended)
			switch when {
			case "later":
				raise()
				synctest.Wait()
			case "never":
				close(ended)
				synctest.Wait()
			}
			if calls != want || ctx.Err() != nil {
				t.Errorf("signal %s: calls %q, context %v", when, calls, ctx.Err())
			}
		})
	}
}
