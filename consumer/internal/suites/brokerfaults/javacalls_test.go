package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// These tests cover what programs that come from Java's client rely on.

// forEachMember is like forEachDelivery, without the Reader.
func forEachMember(t *testing.T, test func(w *world, s setup)) {
	forEachDelivery(t, func(t *testing.T, s setup) {
		if s.api != viaReader {
			simulate(t, sim.Options{}, func(w *world) { test(w, s) })
		}
	})
}

func TestPositionInOnRevoke(t *testing.T) {
	forEachMember(t, func(w *world, s setup) {
		w.CreateTopic(orders, 3)
		w.produceAll(2, 10)
		w.SetCommitted(group, at(1), 10, "")
		var c *consumer.Consumer
		var positions []int64
		s.built = func(built *consumer.Consumer) { c = built }
		s.config.Callbacks = callbacks.Funcs{OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			for p := range callbacks.Each(r.Removed) {
				next, err := c.Position(p)
				if err != nil {
					return err
				}
				positions = append(positions, next)
			}
			return nil
		}}
		w.startAndWait(s).stop()
		if got, want := fmt.Sprint(positions), "[10 10 0]"; got != want {
			w.t.Errorf("the positions are %s, want %s", got, want)
		}
	})
}

func TestPositionEndsWithOnRevoke(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		a := w.startAndWait(setup{})
		w.must(a.consumer.Subscribe([]string{"refunds"}, consumer.Pattern{}))
		time.Sleep(10 * time.Second)
		_, err := a.consumer.Position(at(0))
		if !errors.Is(err, consumer.ErrNotOwned) {
			w.t.Errorf("Position: %v, want ErrNotOwned", err)
		}
	})
}

func TestNewMetadataAtTheSameOffset(t *testing.T) {
	tune.Slow(t)
	forEachMember(t, func(w *world, s setup) {
		s.config.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			return r.Commit(ctx, offsetsAt(at(0), 10, "revoked"))
		}}
		a := readThree(w, s)
		expect := func(want string) {
			w.t.Helper()
			if got := w.Metadata(group, at(0)); got != want {
				w.t.Errorf("the metadata is %q, want %q", got, want)
			}
		}
		for _, metadata := range []string{"first", "", "second"} {
			w.must(a.consumer.Commit(w.t.Context(), offsetsAt(at(0), 10, metadata)))
			expect(metadata)
			time.Sleep(time.Minute)
			expect(metadata)
		}
		a.stop()
		expect("revoked")
	})
}

func TestLowerCommitIsLogged(t *testing.T) {
	forEachMember(t, func(w *world, s setup) {
		var log logText
		s.config.Logger = log.logger()
		a := readThree(w, s)
		for _, n := range []int64{10, 4} {
			w.must(a.consumer.Commit(w.t.Context(), offsetsAt(at(0), n, "")))
		}
		a.stop()
		w.expectCommitted(at(0), 10)
		if log.count("commit ignored") != 1 || log.count("partition=orders-0 offset=4 committed=10") != 1 {
			w.t.Errorf("want one warning with both offsets:\n%s", &log.text)
		}
	})
}

// The manual's recipe: a loop that stalls leaves the group, and joins again with
// a new consumer.
func TestRecipeOfStalledPollLoop(t *testing.T) {
	tune.Slow(t)
	for _, stall := range []string{"holding records", "holding none", "static", "failing"} {
		t.Run(stall, func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				simulate(t, sim.Options{}, func(w *world) { testStalledLoop(w, stall, protocol) })
			})
		})
	}
}

func testStalledLoop(w *world, stall string, protocol consumer.GroupProtocol) {
	w.CreateTopic(orders, 2)
	peer := w.start(setup{config: consumer.Config{GroupProtocol: protocol}})
	var log logText
	cfg := consumer.Config{
		Brokers: []string{sim.Bootstrap}, Group: group, Topics: []string{orders}, GroupProtocol: protocol,
		Sarama: saramaConfig(w.NewClient("loop")), Logger: log.logger(),
		StuckAfter: time.Minute, LeaveWhenStuck: true, LeaveOnClose: consumer.LeaveAlways,
	}
	if stall == "static" {
		cfg.InstanceID = "pod"
	}
	var once sync.Once
	pollLoop := func(ctx context.Context, c *consumer.Consumer) (failure error) {
		defer c.Close()
		defer c.GiveBack()
		for {
			batches, err := c.Poll(ctx, 1)
			if err != nil {
				return err
			}
			w.handled.add(sim.ID(batches[0].Messages[0].Value))
			if stall == "holding none" {
				c.Processed()
			}
			once.Do(func() {
				time.Sleep(5 * time.Minute)
				if stall == "failing" {
					failure = consumer.ErrNotOwned // as from a commit
				}
			})
			if failure != nil {
				return failure
			}
		}
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		for {
			c, err := consumer.New(cfg)
			if err != nil {
				w.t.Error(err)
				return
			}
			_ = pollLoop(c.CloseOn(ctx, nil), c)
			if _, stuck := errors.AsType[*consumer.StuckError](c.Close()); !stuck || ctx.Err() != nil {
				return
			}
		}
	})
	time.Sleep(20 * time.Second)
	w.expectHandled(cfg.StuckAfter+maxShutdown, w.produceAll(2, 10))
	time.Sleep(5 * time.Minute)
	if n := len(peer.consumer.Stats().Partitions); n != 1 {
		w.t.Errorf("the peer has %d partitions after the stall, want 1", n)
	}
	w.expectHandled(time.Second, w.produceAll(2, 10))
}
