package callbacks_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// A sharer is one of several consumers that use the same callbacks. Its methods
// concern partition 1.
type sharer struct {
	ctx   context.Context
	event callbacks.Event
	state callbacks.Callbacks
}

func (s sharer) assign() error {
	return s.state.Assigned(s.ctx, &callbacks.Assignment{Event: s.event, Added: orders(1)})
}

func (s sharer) revoke() error {
	return s.state.Revoked(s.ctx, &callbacks.Revocation{Event: s.event, Removed: orders(1)})
}

func (s sharer) lose() error {
	return s.state.Lost(s.ctx, &callbacks.Loss{Group: s.event.Group, Removed: orders(1)})
}

func (s sharer) prepare() error {
	return callbacks.PreparerOf(s.state).Preparing(s.ctx, &callbacks.Preparation{Event: s.event, Partition: order(1)})
}

func (s sharer) discard() error {
	return callbacks.PreparerOf(s.state).Discarded(s.ctx, &callbacks.Preparation{Event: s.event, Partition: order(1)})
}

// A sharing is a PartitionState whose values name the member that made them.
type sharing struct {
	*testing.T
	journal
	state         callbacks.PartitionState[string]
	first, second sharer
}

func newConsumer(ctx context.Context) context.Context {
	ctx, _ = owner.New(ctx)
	return ctx
}

// eachSharing runs a test for each way in which two consumers can differ.
func eachSharing(t *testing.T, test func(s *sharing)) {
	for name, kind := range map[string]struct {
		group   string
		context func(context.Context) context.Context
	}{
		"two groups":                    {group: "audit", context: newConsumer},
		"two groups, contexts replaced": {group: "audit", context: context.WithoutCancel},
		"one group":                     {group: "billing", context: newConsumer},
	} {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				s := newSharing(t)
				s.first = sharer{kind.context(t.Context()), callbacks.Event{Group: "billing", Member: "a"}, &s.state}
				s.second = sharer{kind.context(t.Context()), callbacks.Event{Group: kind.group, Member: "b"}, &s.state}

				test(s)
			})
		})
	}
}

func newSharing(t *testing.T) *sharing {
	s := &sharing{T: t}
	s.state.Load = func(_ context.Context, a *callbacks.Assignment, _ strategy.TopicPartition) (string, error) {
		return a.Member, nil
	}
	s.state.Prepare = func(_ context.Context, p *callbacks.Preparation) (string, error) {
		return "warm-" + p.Member, nil
	}
	s.state.CatchUp = func(
		_ context.Context, _ *callbacks.Assignment, _ strategy.TopicPartition, v string,
	) (string, error) {
		return v, nil
	}

	s.state.Save = func(_ context.Context, _ *callbacks.Revocation, _ strategy.TopicPartition, v string) error {
		s.add("save:" + v)
		return nil
	}
	s.state.Drop = func(_ strategy.TopicPartition, v string) { s.add("drop:" + v) }
	return s
}

func (s *sharing) succeed(steps ...func() error) {
	s.Helper()
	for i, step := range steps {
		if err := step(); err != nil {
			s.Fatalf("step %d = %v, want no error", i+1, err)
		}
	}
}

func (s *sharing) expectHeld(err error) {
	s.Helper()
	if !errors.Is(err, callbacks.ErrHeld) || !strings.Contains(err.Error(), `another consumer, of group "billing"`) {
		s.Errorf("Assigned = %v, want ErrHeld that names the other consumer's group", err)
	}
}

func (s *sharing) expect(value, calls string) {
	s.Helper()
	if got, _ := s.state.Get(order(1)); got != value || s.String() != calls {
		s.Errorf("Get = %q after the calls %q, want %q after %q", got, s.String(), value, calls)
	}
}

func TestSharedStateKeepsTheFirstValue(t *testing.T) {
	eachSharing(t, func(s *sharing) {
		s.succeed(s.first.assign)
		for _, remove := range []func() error{s.second.revoke, s.second.lose} {
			s.expectHeld(s.second.assign())
			s.succeed(remove)
			s.expect("a", "")
		}

		s.succeed(s.first.lose, s.second.assign)
		s.expect("b", "drop:a")
	})
}

func TestSharedStateFollowsACleanMove(t *testing.T) {
	eachSharing(t, func(s *sharing) {
		s.succeed(s.first.assign, s.second.prepare, s.first.revoke, s.second.assign)
		s.expect("warm-b", "save:a")

		s.succeed(s.second.revoke)
		s.expect("", "save:a save:warm-b")
	})
}

func TestSharedStateKeepsPreparationsApart(t *testing.T) {
	eachSharing(t, func(s *sharing) {
		s.succeed(s.first.prepare, s.second.prepare, s.second.discard, s.second.prepare, s.first.assign)
		s.expect("warm-a", "drop:warm-b")

		s.expectHeld(s.second.assign())
		s.expect("warm-a", "drop:warm-b drop:warm-b")
	})
}

func TestSharedStateLoadsAtTheSameTime(t *testing.T) {
	eachSharing(t, func(s *sharing) {
		proceed := make(chan struct{})
		s.state.Load = func(_ context.Context, a *callbacks.Assignment, _ strategy.TopicPartition) (string, error) {
			if a.Member == "b" {
				<-proceed
			}
			return a.Member, nil
		}

		// The second consumer's Load starts first and returns last.
		result := make(chan error)
		go func() { result <- s.second.assign() }()
		synctest.Wait()

		s.succeed(s.first.assign)
		close(proceed)
		s.expectHeld(<-result)
		s.expect("a", "drop:b")
	})
}

// A test or an application's wrapper may drop what identifies the consumer.
func TestStateIsRemovedByAnUnknownConsumer(t *testing.T) {
	s := newSharing(t)
	known := sharer{newConsumer(t.Context()), callbacks.Event{Group: "billing", Member: "a"}, &s.state}
	unknown := sharer{t.Context(), callbacks.Event{}, &s.state}

	s.succeed(known.assign, unknown.revoke, unknown.assign, known.revoke)
	s.expect("", "save:a save:")
}

// The first consumer's OnRevoke may still arrive, from a callback that had
// hung.
func TestStateOfAnEndedConsumerIsDropped(t *testing.T) {
	s := newSharing(t)
	ctx, end := owner.New(t.Context())
	first := sharer{ctx, callbacks.Event{Group: "billing", Member: "a"}, &s.state}
	second := sharer{newConsumer(t.Context()), callbacks.Event{Group: "billing", Member: "b"}, &s.state}
	s.succeed(first.assign)
	end()

	s.succeed(second.assign, first.revoke)
	s.expect("b", "drop:a")
}

// A consumer's Load may return just before or long after the consumer ends.
// Members a and b both load. A step either ends a's consumer, or lets a
// member's Load return.
func TestLateLoadDoesNotBlockTheSuccessor(t *testing.T) {
	for _, steps := range []string{"end a b", "end b a", "a end b", "b end a"} {
		t.Run(steps, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				s := newSharing(t)
				proceed := map[string]chan struct{}{"a": make(chan struct{}), "b": make(chan struct{})}
				s.state.Load = func(
					_ context.Context, a *callbacks.Assignment, _ strategy.TopicPartition,
				) (string, error) {
					<-proceed[a.Member]
					return a.Member, nil
				}

				ctx, end := owner.New(t.Context())
				first := sharer{ctx, callbacks.Event{Group: "billing", Member: "a"}, &s.state}
				second := sharer{newConsumer(t.Context()), callbacks.Event{Group: "billing", Member: "b"}, &s.state}
				result := make(chan error, 1)
				go func() { _ = first.assign() }()
				go func() { result <- second.assign() }()
				synctest.Wait()

				for step := range strings.FieldsSeq(steps) {
					if step == "end" {
						end()
						continue
					}
					close(proceed[step])
					synctest.Wait()
				}

				if err := <-result; err != nil {
					t.Errorf("the successor's Assigned = %v, want no error", err)
				}
				s.expect("b", "drop:a")
			})
		})
	}
}

func TestLateLoadWithoutSuccessorIsDropped(t *testing.T) {
	s := newSharing(t)
	ctx, end := owner.New(t.Context())
	s.state.Load = func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (string, error) {
		end()
		return "a", nil
	}

	err := sharer{ctx, callbacks.Event{Group: "billing", Member: "a"}, &s.state}.assign()

	if !errors.Is(err, callbacks.ErrEnded) {
		t.Errorf("Assigned = %v, want ErrEnded", err)
	}
	s.expect("", "drop:a")
}
