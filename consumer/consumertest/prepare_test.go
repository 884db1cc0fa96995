package consumertest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

type preparation = callbacks.Preparation

// warming returns a [counter] application whose OnPrepare loads state. The
// spoil function can add a bug to it.
func warming(spoil func(c *counter, f *callbacks.Funcs)) func(*host) subject {
	return spoiled(func(c *counter, f *callbacks.Funcs, _ *subject) {
		f.OnPrepare = func(_ context.Context, p *preparation) error {
			c.locked(func() { c.kept[p.Partition] = c.table[p.Partition] })
			return nil
		}
		f.OnDiscard = func(_ context.Context, p *preparation) error {
			c.locked(func() { delete(c.kept, p.Partition) })
			return nil
		}
		spoil(c, f)
	})
}

// preparedStates is like [states], but adds a slow Prepare function to the
// PartitionState.
func preparedStates(wrap func(callbacks.Callbacks) callbacks.Callbacks) func(*host) subject {
	return states(0, func(cb callbacks.Callbacks) callbacks.Callbacks {
		s := cb.(*callbacks.PartitionState[*tally])
		s.Prepare = func(ctx context.Context, _ *preparation) (*tally, error) {
			select {
			case <-time.After(2 * time.Second):
			case <-ctx.Done():
			}
			return &tally{}, ctx.Err()
		}
		s.CatchUp = func(ctx context.Context, a *assignment, p partition, _ *tally) (*tally, error) {
			return s.Load(ctx, a, p)
		}
		return wrap(s)
	})
}

func TestPrepareRight(t *testing.T) {
	for name, newSubject := range map[string]func(*host) subject{
		"functions": warming(func(*counter, *callbacks.Funcs) {}),
		"wrapped state": preparedStates(func(cb callbacks.Callbacks) callbacks.Callbacks {
			return callbacks.Chain(callbacks.Log(callbacks.Timeout(cb, time.Minute), slog.New(slog.DiscardHandler)))
		}),
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			if err := (options{Topics: []string{"orders"}}).Check(newSubject); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestPrepareMistakes(t *testing.T) {
	prepares := func(f func(*counter, *preparation) error) func(*host) subject {
		return warming(func(c *counter, funcs *callbacks.Funcs) {
			funcs.OnPrepare = func(_ context.Context, p *preparation) error { return f(c, p) }
		})
	}
	mistakes := []broken{
		{name: "ignores its context", rule: "context", says: "OnPrepare did not return within 1s after",
			make: prepares(func(*counter, *preparation) error { time.Sleep(2 * time.Second); return nil })},
		{name: "fails", rule: "errors", says: "OnPrepare failed: disk full",
			make: prepares(func(*counter, *preparation) error { return errors.New("disk full") })},
		{name: "panics", rule: "panics", says: "OnPrepare panicked: no",
			make: prepares(func(*counter, *preparation) error { panic("no") })},
		{name: "commits", rule: "outside", says: "in OnPrepare, the application committed orders-0",
			make: prepares(func(c *counter, p *preparation) error {
				return c.host.Commit(context.Background(), offset(p.Partition, 0))
			})},
		{name: "changes its argument", rule: "arguments", says: "the argument of OnPrepare",
			make: prepares(func(_ *counter, p *preparation) error {
				if len(p.Current) > 0 {
					p.Current[0].Topic = "other"
				}
				return nil
			})},
		{name: "does not discard", rule: "gone", says: "after OnDiscard, state remains for orders-0",
			make: warming(func(_ *counter, f *callbacks.Funcs) { f.OnDiscard = nil })},
		{name: "loads only in OnPrepare", rule: "state", says: "OnAssign orders-0 (no OnPrepare for orders-0)",
			make: warming(func(c *counter, f *callbacks.Funcs) {
				f.OnPrepare = func(_ context.Context, p *preparation) error {
					c.locked(func() { c.cache[p.Partition] = c.table[p.Partition] })
					return nil
				}
				f.OnAssign = func(ctx context.Context, a *assignment) error {
					defer c.locked(func() {
						for p := range callbacks.Each(a.Added) {
							c.kept[p] = c.cache[p]
						}
					})
					return c.load(ctx, a)
				}
			})},
	}
	for i := range mistakes {
		mistakes[i].options.Topics = []string{"orders"} // a single topic makes the check faster
	}
	checkVirtual(t, mistakes)
}

// TestPrepareSequences checks that each partition's callbacks come in a valid
// order. This includes sequences that end early because OnAssign fails.
func TestPrepareSequences(t *testing.T) {
	legal := regexp.MustCompile(`^((prepare\([^)]*\) discard )|(prepare\([^)]*\) )?assign (revoke|lost) )*$`)
	embeddedtest.Virtual(t, func(t *testing.T) {
		var all strings.Builder
		err := options{MayFail: true}.Check(func(*host) subject {
			var mu sync.Mutex
			calls := map[partition]string{}
			note := func(call string, list ...topicPartitions) error {
				mu.Lock()
				defer mu.Unlock()
				for p := range callbacks.Each(list) {
					calls[p] += call + " "
				}
				if call == "assign" && count(list) == 4 {
					return errors.New("too many")
				}
				return nil
			}
			only := func(p *preparation) topicPartitions {
				return topicPartitions{Topic: p.Partition.Topic, Partitions: []int32{p.Partition.Partition}}
			}
			return subject{Callbacks: callbacks.Funcs{
				OnAssign:  func(_ context.Context, a *assignment) error { return note("assign", a.Added...) },
				OnRevoke:  func(_ context.Context, r *revocation) error { return note("revoke", r.Removed...) },
				OnLost:    func(_ context.Context, l *loss) error { return note("lost", l.Removed...) },
				OnDiscard: func(_ context.Context, p *preparation) error { return note("discard", only(p)) },
				OnPrepare: func(ctx context.Context, p *preparation) error {
					time.Sleep(time.Millisecond)
					return note(fmt.Sprintf("prepare(%v)", context.Cause(ctx)), only(p))
				},
			}, Close: func() error {
				for p, got := range calls {
					all.WriteString(got + "\n")
					if !legal.MatchString(got) {
						return fmt.Errorf("%v: %s", p, got)
					}
				}
				return nil
			}}
		})
		if err != nil {
			t.Error(err)
		}
		for _, want := range []string{
			"prepare(<nil>) assign revoke assign", "prepare(<nil>) assign lost", "prepare(<nil>) discard prepare",
			"prepare(<nil>) discard \n", fmt.Sprintf("prepare(%v) assign", context.DeadlineExceeded),
			fmt.Sprintf("prepare(%v) assign", callbacks.ErrAssigned),
			fmt.Sprintf("prepare(%v) discard assign", callbacks.ErrCalledOff),
		} {
			if !strings.Contains(all.String(), want) {
				t.Errorf("no sequence has %q", want)
			}
		}
	})
}

// TestSettleWaitsForPrepare keeps OnPrepare running until the group looks stable.
func TestSettleWaitsForPrepare(t *testing.T) { embeddedtest.Virtual(t, testSettleWaitsForPrepare) }

func testSettleWaitsForPrepare(t *testing.T) {
	c := newCluster(t, consumertest.Config{
		Topics: map[string]int32{"orders": 2}, Group: "billing", Patience: embeddedtest.Patience,
		GroupProtocol: protocol(t),
	})
	old := c.Join(t)
	cfg := billing(t)
	cfg.PrepareTimeout = 300 * time.Millisecond
	cfg.Callbacks = callbacks.Funcs{OnPrepare: func(ctx context.Context, _ *preparation) error {
		<-ctx.Done()
		return nil
	}}
	app, err := consumer.New(c.Prepare(cfg))
	if err != nil {
		t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() { result <- app.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }) }()
	c.Settle(t, 2)
	if count(app.Owned()) != 1 || count(old.Owned()) != 1 {
		t.Errorf("the application has %v, the old owner %v", app.Owned(), old.Owned())
	}
	app.Stop()
	if err := <-result; err != nil {
		t.Error(err)
	}
}
