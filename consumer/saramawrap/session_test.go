package saramawrap_test

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// asDynamicAndStatic runs a test for each kind of member. The rig's sessions last a
// minute, so only LeaveGroup removes a member in time.
func asDynamicAndStatic(t *testing.T, test func(t *testing.T, instance string)) {
	t.Parallel()
	t.Run("dynamic", func(t *testing.T) { test(t, "") })
	t.Run("static", func(t *testing.T) { test(t, "a") })
}

func TestLeaderWhoseRecordHoldsUpAnEditLeaves(t *testing.T) {
	asDynamicAndStatic(t, func(t *testing.T, instance string) {
		inBothWays(t, 2, func(r *rig) { r.holdUpAnEdit(instance) })
	})
}

func (r *rig) holdUpAnEdit(instance string) {
	p := r.newPolicy(goldFirst)
	stuck := r.newGate()
	s := p.member("gold")
	s.adjust = func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.Timeout = 2 * time.Second // the stuck member leaves after this time
		c.Consumer.Group.InstanceId = instance
	}
	s.handle = func(session, message) { stuck.pass() }
	a := r.start("a", s)
	a.waitFor("setup")
	b := r.start("b", p.member("silver"))
	r.await(assignment{"a": {0}, "b": {1}}, a, b)
	embeddedtest.Send(r, r.addrs, r.producerConfig(), &sarama.ProducerMessage{Topic: r.name})
	<-stuck.reached

	p.write(silverFirst)

	b.WaitRecords(1)
	stuck.open()
	r.await(assignment{"a": {1}, "b": {0}}, a, b)
	if !strings.Contains(a.steps(), "cleanup lost(expired) assign") {
		r.Errorf("got %q, want OnLost after the stuck session", a.steps())
	}
}

func (r *rig) producerConfig() *sarama.Config {
	config := r.config()
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Return.Successes = true
	return config
}

// The program logs Consume's error, and calls it again.
func TestRefusedMemberLeaves(t *testing.T) {
	asDynamicAndStatic(t, func(t *testing.T, instance string) {
		inBothWays(t, 2, func(r *rig) { r.refuseAMember(instance) })
	})
}

func (r *rig) refuseAMember(instance string) {
	healthy := r.start("b", setup{})
	r.settle(healthy)
	var calls atomic.Int32
	s := setup{consume: func() { calls.Add(1) }}
	s.adjust = func(c *sarama.Config) { c.Consumer.Group.InstanceId = instance }
	s.Callbacks = stateWithoutAStart()
	s.once = r.attached // a library decides itself whether it joins again

	a := r.start("a", s)

	a.waitFor("revoke")
	_, generation := r.settle(healthy)
	if r.attached {
		return
	}
	embeddedtest.Eventually(r, "Consume has returned twice", func() bool { return calls.Load() >= 3 })
	if _, now := r.settle(healthy); now != generation {
		r.Errorf("the generation = %d, want still %d", now, generation)
	}
	if got := a.steps(); !strings.HasPrefix(got, "assign revoke error: error:") || strings.Count(got, "assign") > 1 {
		r.Errorf("got %q, want one OnAssign, and then only errors", got)
	}
	if err := a.group.Consume(r.Context(), []string{r.name}, a); !errors.Is(err, callbacks.ErrMisconfigured) {
		r.Errorf("Consume() = %v, want ErrMisconfigured", err)
	}
}

func TestLibraryThatJoinsAgainAfterARefusalWaits(t *testing.T) {
	r := newRig(t, 2, 0)
	healthy := r.start("b", setup{})
	r.settle(healthy)
	var refusals atomic.Int32
	s := setup{}
	s.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
		refusals.Add(1)
		return callbacks.ErrMisconfigured
	}}
	l := r.newLibrary(s, true)
	var calls atomic.Int32

	l.start("a", setup{consume: func() { calls.Add(1) }})

	embeddedtest.Eventually(t, "the second refusal", func() bool { return refusals.Load() == 2 })
	r.settle(healthy)
	if got := calls.Load(); got != 2 {
		t.Errorf("got %d calls of Consume, want 2", got)
	}
	r.must(l.attachment.Close()) // ends the wait
}

func TestManualCommitsNeedOnLostBesideOnRevoke(t *testing.T) {
	r := newRig(t, 1, 0)
	config := r.config()
	config.Consumer.Offsets.AutoCommit.Enable = false
	options := saramawrap.Options{
		Callbacks: callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error { return nil }},
	}

	_, created := options.NewConsumerGroup(r.addrs, r.name, config)
	_, attached := options.Attach(r.addrs, r.name, config)

	for _, err := range []error{created, attached} {
		if err == nil || !strings.Contains(err.Error(), "add an OnLost") {
			t.Errorf("got %v, want the advice to add an OnLost", err)
		}
	}
}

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
			if logs.Count("session_test.go") == 0 {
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

// A marker is a handler that runs a function in Setup, and then ends its
// session.
type marker struct {
	printer
	run func(sarama.ConsumerGroupSession)
}

func (m marker) Setup(s sarama.ConsumerGroupSession) error {
	m.run(s)
	m.stop()
	return nil
}

func (marker) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// inSession calls run with a session that has the partitions of "orders".
func inSession(t testing.TB, o saramawrap.Options, initial int64, run func(sarama.ConsumerGroupSession)) {
	o.Logger = slog.New(slog.DiscardHandler)
	cluster := kfake.MustCluster(kfake.SeedTopics(16, "orders"))
	defer cluster.Close()
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = initial
	group, err := o.NewConsumerGroup(cluster.ListenAddrs(), "billing", config)
	if err != nil {
		t.Fatal(err)
	}
	defer group.Close()

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if err := group.Consume(ctx, []string{"orders"}, marker{printer{stop}, run}); err != nil {
		t.Fatal(err)
	}
}

// Without options and OffsetNewest, nothing stands between the handler and
// Sarama.
func TestHandlerGetsSaramasSession(t *testing.T) {
	inSession(t, saramawrap.Options{}, sarama.OffsetOldest, func(s sarama.ConsumerGroupSession) {
		if got := reflect.TypeOf(s).Elem().PkgPath(); got != reflect.TypeFor[sarama.Config]().PkgPath() {
			t.Errorf("the session is from package %s, want Sarama's own", got)
		}
	})
}

// A mark is all that the wrapper sees of a record.
func BenchmarkMarkMessage(b *testing.B) {
	for name, cb := range map[string]callbacks.Callbacks{"no callbacks": nil, "callbacks": callbacks.Funcs{}} {
		b.Run(name, func(b *testing.B) {
			inSession(b, saramawrap.Options{Callbacks: cb}, sarama.OffsetNewest, func(s sarama.ConsumerGroupSession) {
				b.ReportAllocs()
				for m := (&sarama.ConsumerMessage{Topic: "orders"}); b.Loop(); m.Offset++ {
					s.MarkMessage(m, "")
				}
			})
		})
	}
}

// Without the pause, each call of Consume would load and save all states.
func TestFailedHandlerIsLoggedAndPausesTheLoop(t *testing.T) {
	inBothWays(t, 1, func(r *rig) {
		var failures atomic.Int32
		var pause *time.Timer
		s := setup{claim: func() error {
			if pause != nil && pause.Stop() {
				r.Error("the next session began within a second, want a pause")
			}
			pause = time.AfterFunc(900*time.Millisecond, func() {})
			if failures.Add(1) > 2 {
				return nil
			}
			return errStore
		}}

		a := r.start("a", s)

		embeddedtest.Eventually(r, "the third session", func() bool { return failures.Load() == 3 })
		a.expectNoErrors()
		if got := a.logs.Count(errStore.Error()); got != 2 {
			r.Errorf("the log has the handler's error %d times, want 2", got)
		}
	})
}
