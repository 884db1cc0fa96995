package brokerfaults_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

var errDiskFull = errors.New("the disk is full")

// expectUncommitted checks that err names n partitions as not committed, and
// wraps the causes.
func (w *world) expectUncommitted(err error, n int, causes ...error) {
	w.t.Helper()
	if failed, ok := errors.AsType[*callbacks.CommitError](err); !ok || len(failed.Failed) != n {
		w.t.Errorf("got %v, want a CommitError for %d partitions", err, n)
	}
	w.expectWrapped(err, causes...)
}

// expectWrapped checks that err wraps the causes, or is nil if there are none.
func (w *world) expectWrapped(err error, causes ...error) {
	w.t.Helper()
	if len(causes) == 0 && err != nil {
		w.t.Errorf("got %v, want no error", err)
	}
	for _, cause := range causes {
		if !errors.Is(err, cause) {
			w.t.Errorf("got %v, want an error that wraps %q", err, cause)
		}
	}
}

func (w *world) isolateAll() {
	w.RefuseSilent() // Sarama's handshake with an unresponsive broker can stop virtual time
	for broker := range int32(3) {
		w.Isolate(broker, true)
	}
}

func untilDone[E any](ctx context.Context, _ E) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestCloseAfterACleanShutdown(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.startAndHandle(w)
		w.expectWrapped(s.shutDown())
		w.expectCommitted(at(1), 10)
		s.expectLeft()
	})
}

func TestCloseWithNothingToCommit(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.config.CommitInterval = time.Second
		s.startAndHandle(w)
		time.Sleep(5 * time.Second)
		w.Ignore(kmsg.OffsetCommit)
		began := time.Now()
		w.expectWrapped(s.shutDown())
		if time.Since(began) > 5*time.Second {
			w.t.Errorf("Close took %v", time.Since(began))
		}
	})
}

func TestCloseReturnsARefusedCommit(t *testing.T) {
	for code, want := range map[*kerr.Error]error{
		kerr.TopicAuthorizationFailed: sarama.ErrTopicAuthorizationFailed,
		kerr.GroupAuthorizationFailed: consumer.ErrGroupUnauthorized,
		kerr.UnknownMemberID:          consumer.ErrNotOwned,
	} {
		t.Run(code.Message, func(t *testing.T) {
			forEachService(t, func(w *world, s *service) {
				s.startAndHandle(w)
				w.RefuseCommits(code.Code)
				w.expectUncommitted(s.shutDown(), 2, want)
			})
		})
	}
}

func TestCloseReturnsARefusedManualCommit(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		s := &service{config: consumer.Config{Commits: consumer.CommitManual}}
		s.funcs.OnRevoke = func(context.Context, *callbacks.Revocation) error {
			s.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 10}}, nil)
			return nil
		}
		s.startAndHandle(w)
		w.RefuseCommits(kerr.TopicAuthorizationFailed.Code)
		w.expectUncommitted(s.shutDown(), 1, sarama.ErrTopicAuthorizationFailed)
	})
}

func TestCloseLeavesAfterAnUnansweredCommit(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.startAndHandle(w)
		w.Ignore(kmsg.OffsetCommit)
		w.expectUncommitted(s.shutDown(), 2, consumer.ErrUnclean)
		s.expectLeft()
		s.expectLog("commit is slow", "callback blocks", "callback failed")
	})
}

// The final commit succeeds only after the revocation has stopped waiting for
// it.
func TestCloseAcceptsALateCommit(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.funcs.OnRevoke = func(context.Context, *callbacks.Revocation) error {
			w.RefuseCommits(0)
			return nil
		}
		s.startAndHandle(w)
		w.RefuseCommits(kerr.CoordinatorLoadInProgress.Code)
		w.expectWrapped(s.shutDown())
		w.expectCommitted(at(0), 10)
	})
}

func TestCloseWithTheBrokersDown(t *testing.T) {
	// After 40 s, the session expires while the last commit waits.
	for _, down := range []time.Duration{0, 40 * time.Second} {
		t.Run(down.String(), func(t *testing.T) {
			forEachService(t, func(w *world, s *service) {
				s.startAndHandle(w)
				w.isolateAll()
				time.Sleep(down)
				err := s.shutDown()
				if _, ok := errors.AsType[*callbacks.CommitError](err); !ok {
					w.t.Errorf("Close returned %v, want a CommitError", err)
				}
				if s.leaves() && !strings.Contains(err.Error(), "leaving the group failed") {
					w.t.Errorf("Close returned %v, which lacks the failure to leave", err)
				}
				s.expectLog("stopped without leaving", "callback blocks", "callback failed")
			})
		})
	}
}

// The session expires while a handler still runs, so no commit is sent.
func TestCloseReturnsALossOfProcessedRecords(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.handle = func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 10 {
				time.Sleep(45 * time.Second)
			}
			return nil
		}
		s.startAndHandle(w)
		w.expectHandled(time.Second, w.Produce(at(0), 1))
		w.isolateAll()
		time.Sleep(39 * time.Second)
		w.expectUncommitted(s.shutDown(), 2, consumer.ErrNotOwned)
	})
}

func TestCloseReturnsAFailedOnRevoke(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.funcs.OnRevoke = func(context.Context, *callbacks.Revocation) error { return errDiskFull }
		s.startAndHandle(w)
		w.expectWrapped(s.shutDown(), errDiskFull)
	})
}

func TestCloseLeavesAfterASlowOnRevoke(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.funcs.OnRevoke = untilDone
		s.startAndHandle(w)
		w.expectWrapped(s.shutDown(), consumer.ErrUnclean)
		w.expectCommitted(at(0), 10)
		s.expectLeft()
		s.expectLog(`"callback failed" group=billing callback=revoke`)
	})
}

// One partition's handler hangs, and OnLost for that partition blocks until its
// deadline.
func TestCloseCommitsAfterASlowOnLost(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.funcs.OnLost = untilDone
		s.handle = func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 10 {
				time.Sleep(time.Minute)
			}
			return nil
		}
		s.startAndHandle(w)
		w.expectHandled(time.Second, w.Produce(at(0), 1))
		w.expectUncommitted(s.shutDown(), 1, consumer.ErrUnclean)
		w.expectCommitted(at(1), 10)
		s.expectLeft()
		time.Sleep(time.Minute)
	})
}

// An OnRevoke for one of two partitions is running when shutdown begins.
func TestCloseLimitsARunningRevocation(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		revoking := make(chan struct{}, 2)
		s.funcs.OnRevoke = func(ctx context.Context, r *callbacks.Revocation) error {
			revoking <- struct{}{}
			return untilDone(ctx, r)
		}
		s.startAndHandle(w)
		s.startPeer()
		<-revoking
		w.expectWrapped(s.shutDown(), consumer.ErrUnclean)
		w.expectCommitted(at(0), 10)
		w.expectCommitted(at(1), 10)
		s.expectLeft()
	})
}

// Close starts a rebalance to hand over partitions, but the rebalance waits for
// a dead member.
func TestCloseEndsASlowHandOver(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		s := &service{}
		s.startAndHandle(w)
		dead := s.startPeer()
		time.Sleep(10 * time.Second)
		dead.network.Cut()
		w.expectWrapped(s.shutDown())
		s.expectLeft()
		s.expectLog("hand-over is slow")
	})
}

func TestCloseInterruptsAnAssignment(t *testing.T) {
	for name, delay := range map[string]func(*world, *service){
		"OnAssign":    func(_ *world, s *service) { s.funcs.OnAssign = untilDone },
		"OffsetFetch": func(w *world, _ *service) { w.Ignore(kmsg.OffsetFetch) },
	} {
		t.Run(name, func(t *testing.T) {
			forEachService(t, func(w *world, s *service) {
				delay(w, s)
				s.start(w)
				time.Sleep(10 * time.Second)
				w.expectWrapped(s.shutDown())
				// a slow offset fetch has moved to the background before Close
				// is called
				s.expectLeft()
				if name == "OnAssign" {
					s.expectLog("assignment is slow")
				}
			})
		})
	}
}

func TestCloseReturnsAFailedOnAssign(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.funcs.OnAssign = func(context.Context, *callbacks.Assignment) error {
			s.Stop()
			time.Sleep(time.Second)
			return errDiskFull
		}
		s.start(w)
		time.Sleep(10 * time.Second)
		w.expectWrapped(s.shutDown(), errDiskFull)
	})
}

func TestCloseReturnsAHandlersFailure(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		if s.api == viaPoll {
			return // Poll has no handler that could fail
		}
		s.handle = func(_ context.Context, m *consumer.Message) error {
			if m.Offset < 10 {
				return nil
			}
			time.Sleep(5 * time.Second)
			return errDiskFull
		}
		s.startAndHandle(w)
		w.expectHandled(time.Second, w.Produce(at(0), 1))
		w.expectWrapped(s.shutDown(), errDiskFull)
		w.expectCommitted(at(0), 10)
	})
}

func TestCancelledHandlerIsNoFailure(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.handle = func(ctx context.Context, m *consumer.Message) error {
			if m.Offset < 10 {
				return nil
			}
			return untilDone(ctx, m)
		}
		s.startAndHandle(w)
		w.expectHandled(time.Second, w.Produce(at(0), 1))
		s.cancel()
		w.expectWrapped(s.shutDown())
	})
}

func TestUnansweredCommitLeavesTimeForOnRevoke(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		left := make(chan time.Duration, 2)
		s.funcs.OnRevoke = func(ctx context.Context, _ *callbacks.Revocation) error {
			deadline, _ := ctx.Deadline()
			left <- time.Until(deadline)
			return nil
		}
		s.startAndHandle(w)
		w.Ignore(kmsg.OffsetCommit)
		s.startPeer()
		time.Sleep(time.Minute)
		if len(left) == 0 || <-left < 20*time.Second {
			w.t.Error("OnRevoke had less than a third of RebalanceTimeout")
		}
		s.expectLog("commit is slow", "callback failed")
	})
}

func TestReaderCloseCommitsAfterASlowHandler(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 11)
		a := w.start(setup{api: viaReader, handler: func(ctx context.Context, m *consumer.Message) error {
			if m.Offset < 10 {
				return nil
			}
			return untilDone(ctx, m)
		}})
		w.Ignore(kmsg.OffsetCommit)
		time.AfterFunc(14*time.Second, func() { w.Ignore() })
		time.Sleep(time.Second)
		began := time.Now()
		w.expectWrapped(a.close())
		if time.Since(began) >= serviceCloseTimeout {
			w.t.Errorf("Close took %v", time.Since(began))
		}
		w.expectCommitted(at(0), 10)
	})
}

func TestReaderCloseReturnsAllFailures(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 11)
		w.Ignore(kmsg.OffsetCommit)
		a := w.start(setup{api: viaReader, handler: func(_ context.Context, m *consumer.Message) error {
			if m.Offset < 10 {
				return nil
			}
			time.Sleep(5 * time.Second)
			return errDiskFull
		}})
		time.Sleep(time.Second)
		w.expectUncommitted(a.close(), 1, errDiskFull, consumer.ErrUnclean)
	})
}
