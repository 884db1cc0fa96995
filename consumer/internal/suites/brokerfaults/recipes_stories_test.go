package brokerfaults_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/suites/recipes"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// withRecipe runs a test under both group protocols, with one empty partition.
func withRecipe(t *testing.T, recipe func(*recipeGroup, *setup), base setup, test func(*recipeGroup)) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		base.config.GroupProtocol = protocol
		withOrders(t, 1, 0, func(w *world) { test(&recipeGroup{world: w, base: base, recipe: recipe}) })
	})
}

// joinAndOwn starts a member, and waits until it owns the first partition.
func (g *recipeGroup) joinAndOwn() *app {
	a := g.join()
	g.within(time.Minute, func() error {
		if !a.owns(at(0)) {
			return errors.New("the member has no partition, want orders-0")
		}
		return nil
	})
	return a
}

func (g *recipeGroup) addPartition(records int) []sim.RecordID {
	g.AddPartitions(orders, 1)
	return g.Produce(at(1), records)
}

// Each story begins with a member that has handled 2,000 records, and returns
// the member that is left to handle the rest.
var recipeStories = []struct {
	name    string
	repeats bool // handlers may get a record twice
	run     func(g *recipeGroup, first *app) *app
}{
	{name: "added partition", run: func(g *recipeGroup, first *app) *app {
		g.addPartition(3000)
		return first
	}},
	{name: "added while stopped", run: func(g *recipeGroup, first *app) *app {
		first.stop()
		g.addPartition(3000)
		return g.join()
	}},
	{name: "stop halfway", run: func(g *recipeGroup, first *app) *app {
		g.expectHandled(time.Minute, g.addPartition(1000)[:500])
		first.stop()
		return g.join()
	}},
	{name: "stop while loading", run: func(g *recipeGroup, first *app) *app {
		first.stop()
		for _, after := range []time.Duration{2 * loadTime, loadTime, loadTime / 2, 0} {
			before := g.Committed(group, at(0)).Offset
			g.Produce(at(0), 100)
			a := g.joinAndOwn()
			time.Sleep(after)
			a.stop()
			if got := g.Committed(group, at(0)).Offset; got < before {
				g.t.Errorf("a stop after %v committed %d, want at least %d", after, got, before)
			}
		}
		return g.join()
	}},
	{name: "move halfway", run: func(g *recipeGroup, first *app) *app {
		g.expectHandled(time.Minute, g.addPartition(1))
		g.produceAll(2, 2000)
		second := g.join()
		time.Sleep(10 * time.Second)
		first.stop()
		return second
	}},
	{name: "lost halfway", repeats: true, run: func(g *recipeGroup, first *app) *app {
		g.expectHandled(time.Minute, g.addPartition(1000)[:500])
		first.network.Cut()
		time.Sleep(2 * time.Minute) // until the session has expired, so that nothing is saved
		first.crash()
		<-first.Done
		return g.join()
	}},
}

func TestRecipesHandleEachRecordOnce(t *testing.T) {
	fromLatest := consumer.Config{Start: latest}
	for _, test := range []struct {
		name   string
		recipe func(*recipeGroup, *setup)
		via    api
		saves  bool // the recipe counts records in the saved state
	}{
		{"state", stateRecipe, viaRun, true},
		{"warm-up", warmUpRecipe, viaRun, true},
		{"skip old", skipOldRecipe, viaRun, false},
		{"window", windowRecipe, viaRun, false},
		{"window with Poll", windowRecipe, viaPoll, false},
		{"window with transact", windowRecipe, viaTransact, false},
		{"resume", resumeRecipe, viaRun, true},
		{"background", backgroundRecipe, viaRun, true},
		{"reset", resetRecipe, viaRun, true},
	} {
		for _, story := range recipeStories {
			for from, config := range map[string]consumer.Config{"earliest": {}, "latest": fromLatest} {
				t.Run(test.name+"/"+story.name+"/"+from, func(t *testing.T) {
					tune.Sample(t)
					withRecipe(t, test.recipe, setup{api: test.via, config: config}, func(g *recipeGroup) {
						first := g.joinAndOwn()
						g.expectHandled(time.Minute, g.Produce(at(0), 2000))
						g.finishLogs(story.run(g, first))
						if !story.repeats {
							g.expectNoRepeats()
						}
						for p, log := range g.Logs() {
							if got := g.saved.get(p).Count; test.saves && got != log.End() {
								g.t.Errorf("the state of %s has %d records, want %d", name(p), got, log.End())
							}
						}
					})
				})
			}
		}
	}
}

// finishLogs lets a member handle and commit all records, and stops it. A new
// record in each partition shows when the member has got that far.
func (g *recipeGroup) finishLogs(a *app) {
	for p := range g.Logs() {
		g.expectHandled(2*time.Minute, g.Produce(p, 1))
	}
	a.stop()
	for p, log := range g.Logs() {
		g.expectHandled(0, log.Records)
		g.expectCommitted(p, log.End())
	}
}

// Once an added partition has a commit, SkipOld treats it like any other.
func TestRecipeSkipsOnlyAfterACommit(t *testing.T) {
	withRecipe(t, skipOldRecipe, setup{}, func(g *recipeGroup) {
		first := g.joinAndOwn()
		ids := g.addPartition(1000 + recipes.MaxLag)
		g.expectHandled(time.Minute, ids[:100])
		first.stop()
		want := 1000 - int(g.Committed(group, at(1)).Offset)
		g.join()
		g.expectHandled(2*time.Minute, ids[1000:])
		if got := len(g.handled.missing(ids)); got != want {
			g.t.Errorf("%d records were skipped, want %d", got, want)
		}
	})
}

func TestRecipeSkipsNothingAfterAStoredStart(t *testing.T) {
	withRecipe(t, skipOldRecipe, setup{config: consumer.Config{Start: latest}}, func(g *recipeGroup) {
		ids := g.Produce(at(0), 100+recipes.MaxLag)
		g.SetCommitted(group, at(0), 0, "assignkit:first-added=0")
		g.join()
		g.expectHandled(2*time.Minute, ids)
	})
}

func TestRecipeResumesWithoutStateAfterRetention(t *testing.T) {
	withRecipe(t, resumeRecipe, setup{}, func(g *recipeGroup) {
		ids := g.Produce(at(0), 100)
		g.DeleteRecords(at(0), 50)
		g.join()
		g.expectHandled(time.Minute, ids[50:])
	})
}

func TestRecipeOfAWindowReachesBelowTheLog(t *testing.T) {
	withOrders(t, 1, 100, func(w *world) {
		w.DeleteRecords(at(0), 50)
		cfg := consumer.Config{Brokers: []string{sim.Bootstrap}, Sarama: saramaConfig(w.NewClient("window"))}
		cfg.Sarama.Consumer.Group.ResetInvalidOffsets = false
		handler := recipes.KeepWindows(&cfg, func(m *consumer.Message, window *recipes.Window) error {
			if got, want := len(window.Entries), int(m.Offset)-49; got != want {
				w.t.Errorf("the window at offset %d has %d records, want %d", m.Offset, got, want)
			}
			if m.Attempt() == 1 {
				return consumer.NotBefore(time.Now())
			}
			return nil
		})
		w.start(setup{config: cfg, handler: handler})
		time.Sleep(time.Minute)
		w.expectCommitted(at(0), 100)
	})
}

func TestRecipeRefusesOldStateWithoutASnapshot(t *testing.T) {
	withRecipe(t, resumeRecipe, setup{}, func(g *recipeGroup) {
		g.Produce(at(0), 100)
		g.DeleteRecords(at(0), 50)
		g.saved.put(at(0), recipes.Buffer{Count: 20, Next: 20})
		a := g.join()
		time.Sleep(time.Minute)
		if !a.Ended() {
			g.t.Fatal("the member runs with a gap in its state, want an error")
		}
		if err := a.Result(); !strings.Contains(fmt.Sprint(err), "the log starts at 50") {
			g.t.Errorf("Run = %v, want an error that names the log's start", err)
		}
	})
}

func TestRecipeRefusesAnOldSnapshot(t *testing.T) {
	withRecipe(t, resumeRecipe, setup{}, func(g *recipeGroup) {
		ids := g.Produce(at(0), 100)
		g.DeleteRecords(at(0), 50)
		g.snapshot = recipes.Buffer{Count: 20, Next: 20}
		a := g.join()
		time.Sleep(time.Minute)
		if !a.Ended() {
			g.t.Fatalf("the member runs with %d of 100 records in its state, want an error", g.saved.get(at(0)).Count)
		}
		if err := a.Result(); !strings.Contains(fmt.Sprint(err), "the log starts at 50") {
			g.t.Errorf("Run = %v, want an error that names the log's start", err)
		}
		g.snapshot = recipes.Buffer{Count: 60, Next: 60}
		g.join()
		g.expectHandled(time.Minute, ids[60:])
		if got := g.saved.get(at(0)).Count; got != 100 {
			g.t.Errorf("the state has %d records, want 100", got)
		}
	})
}

func TestRecipeFollowsATruncationDuringAStop(t *testing.T) {
	for name, chooseStart := range map[string]func(*recipeGroup, *setup){
		"commit": func(*recipeGroup, *setup) {}, "resume": resumeRecipe, "background": backgroundRecipe,
	} {
		both := func(g *recipeGroup, s *setup) {
			chooseStart(g, s)
			starts := s.config.Callbacks
			resetRecipe(g, s)
			s.config.Callbacks = callbacks.Chain(starts, s.config.Callbacks)
		}
		t.Run(name, func(t *testing.T) {
			withRecipe(t, both, setup{}, func(g *recipeGroup) {
				first := g.joinAndOwn()
				g.expectHandled(time.Minute, g.addPartition(100))
				first.stop()
				g.ElectUnclean(at(1), 0, 60, 70)
				g.finishLogs(g.join())
				if got := g.saved.get(at(1)).Count; got != 171 {
					g.t.Errorf("the state has %d records, want the 100 old and 71 new ones", got)
				}
			})
		})
	}
}

// A member starts at the end of 1,500 records, without a commit. Each case then
// leads to a record, whose window must hold the log from an offset to its end.
func TestRecipeWindowMatchesTheLog(t *testing.T) {
	type rig struct {
		*world
		app      *app
		failNext atomic.Bool
	}
	handleOne := func(r *rig) { r.expectHandled(time.Minute, r.Produce(at(0), 1)) }
	for _, test := range []struct {
		name   string
		from   int
		before func(*rig)
	}{
		{"no commit", 501, func(*rig) {}},
		{"retention", 1200, func(r *rig) { r.DeleteRecords(at(0), 1200) }},
		{"empty log", 1500, func(r *rig) { r.DeleteRecords(at(0), 1500) }},
		{"retry", 501, func(r *rig) { r.failNext.Store(true) }},
		{"seek back", 502, func(r *rig) {
			handleOne(r)
			r.must(r.app.consumer.Seek(at(0), offset(1400)))
		}},
		{"truncation", 411, func(r *rig) {
			handleOne(r)
			r.ElectUnclean(at(0), 1, 1400, 10)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			withOrders(t, 1, 1500, func(w *world) {
				r := &rig{world: w}
				var last atomic.Pointer[recipes.Window]
				s := setup{config: consumer.Config{Start: latest}}
				s.config.Failure.Retries = -1
				w.keepWindows(&s, func(m *consumer.Message, window *recipes.Window) error {
					if r.failNext.Swap(false) {
						return errSink
					}
					last.Store(window)
					w.handled.add(sim.ID(m.Value))
					return nil
				})
				r.app = w.start(s)
				time.Sleep(10 * time.Second)
				test.before(r)
				handleOne(r)
				want := w.Log(at(0)).Records[test.from:]
				if got := last.Load(); !windowHolds(got, want) {
					w.t.Errorf("the window has %d records from offset %d, want the log's %d from %d",
						len(got.Entries), got.Entries[0].Offset, len(want), test.from)
				}
			})
		})
	}
}

func TestRecipeWindowIsCancelledByAStop(t *testing.T) {
	forEach(t, []api{viaRun, viaTransact}, func(t *testing.T, via api) {
		withRecipe(t, windowRecipe, setup{api: via}, func(g *recipeGroup) {
			ids := g.Produce(at(0), 2010)
			g.SetCommitted(group, at(0), 2000, "")
			s := g.base
			readers := g.keepWindows(&s, func(*consumer.Message, *recipes.Window) error { return nil })
			readers.Delay(kmsg.Fetch, 2*time.Minute)
			a := g.start(s)
			time.Sleep(20 * time.Second)
			a.stop()
			g.expectCommitted(at(0), 2000)
			g.join()
			g.expectHandled(time.Minute, ids[2000:])
		})
	})
}
