package saramagroup_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// asNewGroup writes five old records to each of two partitions. Members start
// after them.
func (r *simulation) asNewGroup(autoCommit bool) {
	r.produce(0, 5)
	r.produce(1, 5)
	r.adjust = func(c *sarama.Config) {
		fromNewest(c)
		c.Consumer.Offsets.AutoCommit.Enable = autoCommit
	}
}

// onRecord returns a handler that calls f for each record.
func onRecord(f func(session, message) error) *handler {
	return &handler{consume: func(s session, c claim) error {
		for m := range c.Messages() {
			if err := f(s, m); err != nil {
				return err
			}
		}
		return s.Context().Err()
	}}
}

func (r *simulation) expectCommits(want ...int64) {
	r.Helper()
	var got []int64
	for partition := range want {
		got = append(got, r.fake.Committed(r.name, r.at(int32(partition))).Offset)
	}
	r.equal("commits", got, want)
}

func withAndWithoutAutoCommit(t *testing.T, test func(r *simulation, autoCommit bool)) {
	for name, autoCommit := range map[string]bool{"automatic": true, "manual": false} {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 2, func(r *simulation) {
				r.asNewGroup(autoCommit)
				test(r, autoCommit)
			})
		})
	}
}

func TestAFailedFirstRecordComesAgainAfterARestart(t *testing.T) {
	withAndWithoutAutoCommit(t, func(r *simulation, _ bool) {
		failing := onRecord(func(session, message) error { return errBroken })
		g := r.start("a", failing)
		r.await(failing, "claim", 2)

		ids := r.produce(0, 1)
		<-g.Errors()
		r.expectCommits(5, 5) // the program may exit here
		_ = g.Close()         // it may return a later failure

		ids = append(ids, r.produce(1, 1)...)
		var seen tally
		r.start("b", seen.marking(0))
		r.expectOnce(&seen, ids)
	})
}

func TestAFailedFirstRecordComesAgainInTheNextSession(t *testing.T) {
	withAndWithoutAutoCommit(t, func(r *simulation, _ bool) {
		var seen tally
		h := onRecord(func(_ session, m message) error {
			first := len(seen.sorted()) == 0
			seen.add(m)
			if first {
				return errBroken
			}
			return nil
		})
		r.start("a", h)
		r.await(h, "claim", 2)

		ids := r.produce(0, 1)

		time.Sleep(time.Minute)
		r.equal("records", seen.sorted(), slices.Repeat(ids, 2))
	})
}

func TestAMarkStoresTheStartsBeforeAnyCommit(t *testing.T) {
	inEveryMode(t, 2, func(r *simulation) {
		r.asNewGroup(true)
		var seen tally
		h := seen.marking(0)
		r.start("a", h)
		r.await(h, "claim", 2)

		r.expectOnce(&seen, r.produce(0, 1))

		r.expectCommits(5, 5)
	})
}

func TestAnotherMembersFailureStoresAQuietPartitionsStart(t *testing.T) {
	withAndWithoutAutoCommit(t, func(r *simulation, _ bool) {
		failing := onRecord(func(session, message) error { return errBroken })
		r.start("a", failing)
		r.start("b", failing)
		time.Sleep(time.Minute)

		r.produce(0, 1)
		time.Sleep(20 * time.Second)

		r.expectCommits(5, 5)
	})
}

// The handler returns its context's error at the shutdown, which is no failure.
func TestAProgramThatNeverMarksOrFailsGetsOnlyNewRecords(t *testing.T) {
	withAndWithoutAutoCommit(t, func(r *simulation, _ bool) {
		var seen tally
		var ids []fakecluster.RecordID
		for _, id := range []string{"a", "b"} {
			h := onRecord(func(_ session, m message) error {
				seen.add(m)
				return nil
			})
			g := r.start(id, h)
			r.await(h, "claim", 2)
			ids = append(ids, r.produce(0, 2)...)
			r.expectOnce(&seen, ids)
			if err := g.Close(); err != nil && !errors.Is(err, context.Canceled) {
				r.Fatalf("Close() = %v, want no failure", err)
			}
			r.produce(0, 3)
		}

		r.expectCommits(-1, -1)
	})
}

// A claim that holds records may commit them in a transaction at any moment.
func TestAStartReplacesNoUnseenCommit(t *testing.T) {
	inEveryMode(t, 2, func(r *simulation) {
		r.asNewGroup(false)
		h := onRecord(func(_ session, m message) error {
			if m.Partition == 0 {
				return errBroken
			}
			time.Sleep(10 * time.Second)
			r.expectCommits(5, -1)
			r.fake.SetCommitted(r.name, r.at(1), 6, "")
			return nil
		})
		r.start("a", h)
		r.await(h, "claim", 2)
		r.produce(1, 1)
		time.Sleep(time.Second)

		r.produce(0, 1)
		time.Sleep(time.Minute)

		r.expectCommits(5, 6)
	})
}

func TestCallbacksAlternateAroundAPanic(t *testing.T) {
	for _, call := range []string{"Setup", "Cleanup"} {
		t.Run(call, func(t *testing.T) {
			inEveryMode(t, 1, func(r *simulation) {
				var calls transcript
				r.options.Callbacks = callbacks.Funcs{
					OnAssign: func(context.Context, *callbacks.Assignment) error { return calls.noted("assign") },
					OnRevoke: func(context.Context, *callbacks.Revocation) error { return calls.noted("release") },
					OnLost:   func(context.Context, *callbacks.Loss) error { return calls.noted("release") },
				}
				h := &handler{consume: returnAtOnce, cleanup: func(session) error { panic(errBroken) }}
				if call == "Setup" {
					h.setup, h.cleanup = h.cleanup, nil
				}
				g := r.group("a")

				for range 2 {
					if err := g.Consume(r.Context(), []string{r.name}, h); !errors.Is(err, errBroken) {
						r.Errorf("Consume() = %v, want the panic", err)
					}
				}
				_ = g.Close() // it may return the panic

				if rest := strings.ReplaceAll(calls.String()+"; ", "assign; release; ", ""); rest != "" {
					r.Errorf("callbacks = %s, want a release after each assignment", &calls)
				}
			})
		})
	}
}

func (t *transcript) noted(call string) error {
	t.note("%s", call)
	return nil
}

// This follows "Start offsets under OffsetNewest" in docs/reference/wrapper.md.
func TestAResetInSetupGetsOnlyNewRecordsAfterAFailure(t *testing.T) {
	withAndWithoutAutoCommit(t, func(r *simulation, _ bool) {
		var seen tally
		var ids []fakecluster.RecordID
		for _, id := range []string{"a", "b", "c"} {
			h := onRecord(func(_ session, m message) error {
				seen.add(m)
				return errBroken
			})
			h.setup = r.resetInSetup(sarama.OffsetNewest)
			g := r.start(id, h)
			r.await(h, "claim", 2)
			ids = append(ids, r.produce(0, 1)...)
			r.expectOnce(&seen, ids)
			_ = g.Close() // it returns the failure
			r.produce(0, 3)
		}
	})
}
