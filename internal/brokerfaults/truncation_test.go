package brokerfaults_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/brokerfaults"
)

var allAPIs = []api{viaRun, viaPoll, viaSarama, viaReader}

// readHundred starts an application and has it commit 100 records of orders-0.
func readHundred(w *world, s setup) *app {
	w.t.Helper()
	w.CreateTopic(orders, 1)
	ids := w.Produce(at(0), 100)
	a := w.start(s)
	w.expectHandled(10*time.Second, ids)
	w.expectCommitted(at(0), 100)
	return a
}

func TestTruncationWhileRunning(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			readHundred(w, setup{api: via})
			w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 60, 70))
			w.expectCommitted(at(0), 130)
			w.expectNoRepeats()
		})
	})
}

func TestTruncationWhileStopped(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			readHundred(w, setup{api: via}).stop()
			ids := w.ElectUnclean(at(0), 1, 60, 70)
			w.start(setup{api: via})
			w.expectHandled(10*time.Second, ids)
			w.expectCommitted(at(0), 130)
			w.expectNoRepeats()
		})
	})
}

// No record tells the member the epoch of its position here, so the commit must
// carry the epoch from ListOffsets. SaramaHandler commits only marks.
func TestTruncationAfterStartAtLatest(t *testing.T) {
	forEach(t, []api{viaRun, viaPoll, viaReader}, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			old := w.Produce(at(0), 100)
			s := setup{api: via, config: consumer.Config{Start: latest}}
			first := w.start(s)
			time.Sleep(10 * time.Second)
			first.stop()
			w.expectCommitted(at(0), 100)

			ids := w.ElectUnclean(at(0), 1, 60, 70)
			if via == viaReader {
				s.config = consumer.Config{} // a range from latest ignores commits
			}
			w.start(s)
			w.expectHandled(10*time.Second, ids)
			if n := len(old) - len(w.handled.missing(old)); n > 0 {
				w.t.Errorf("%d records from before the start were handled", n)
			}
		})
	})
}

func TestSmallTruncationRepeatsNothing(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			w.start(setup{api: via})
			w.expectHandled(10*time.Second, w.Produce(at(0), 1000))
			w.ElectUnclean(at(0), 1, 995, 0)
			time.Sleep(10 * time.Second)
			w.expectHandled(10*time.Second, w.Produce(at(0), 3))
			w.expectCommitted(at(0), 998)
			w.expectNoRepeats()
		})
	})
}

// The log becomes shorter than the committed offset. Commits must follow it
// down, or a restart skips what is written in between.
func TestCommitsFollowShorterLog(t *testing.T) {
	modes := map[string]consumer.CommitMode{"auto": consumer.CommitAuto, "manual": consumer.CommitManual}
	forEach(t, allAPIs, func(t *testing.T, via api) {
		for name, mode := range modes {
			t.Run(name, func(t *testing.T) {
				onBothVersions(t, sim.Options{}, func(w *world) {
					s := setup{api: via, config: consumer.Config{Commits: mode}}
					first := readHundred(w, s)
					w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 10, 20))
					w.expectCommitted(at(0), 30)
					first.stop()

					ids := w.Produce(at(0), 90)
					w.start(s)
					w.expectHandled(10*time.Second, ids)
					w.expectCommitted(at(0), 120)
					w.expectNoRepeats()
				})
			})
		}
	})
}
