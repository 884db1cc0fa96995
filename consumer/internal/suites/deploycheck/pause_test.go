package deploycheck

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

func pauseOwned(c *consumer.Consumer) {
	c.Pause(slices.Collect(callbacks.Each(c.Owned()))...) // fails only during a revocation
}

func pauseSoon(c *consumer.Consumer) { time.AfterFunc(2*time.Second, c.PauseAll) }

func TestPauseHidesNoFailureFromATrial(t *testing.T) {
	for name, pause := range map[string]func(*consumer.Consumer){
		"PauseAll": (*consumer.Consumer).PauseAll, "Pause": pauseOwned, "between retries": pauseSoon,
	} {
		t.Run(name, func(t *testing.T) {
			eachRollout(t, failingDeliveries, func(w *world) {
				var mended atomic.Bool
				isBroken := func() bool { return !mended.Load() }
				c := w.deploy(image{}, image{step: failsIf(isBroken), onFailure: pause})
				c.runFor(5 * time.Minute)
				c.expectHalted()
				first := w.pods[3].consumer
				if err := first.Ready(); !errors.Is(err, errFault) {
					w.t.Fatalf("Ready = %v, want the record's failure", err)
				}
				mended.Store(true)
				first.ResumeAll()
				first.Resume(slices.Collect(callbacks.Each(first.Owned()))...)
				c.finish()
			})
		})
	}
}

func TestPausedFailureOutlastsItsPartition(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		fail := func(context.Context) error { return errFault }
		c := w.deploy(image{}, image{step: fail, onFailure: (*consumer.Consumer).PauseAll})
		c.runFor(2 * time.Minute)
		first := w.pods[3]
		if err := first.consumer.SetCapacity(0); err != nil {
			w.t.Fatal(err)
		}
		c.runFor(5 * time.Minute)
		if owned := first.consumer.Owned(); len(owned) > 0 {
			w.t.Fatalf("Owned = %v, want none", owned)
		}
		c.expectHalted()
		first.consumer.ResumeAll() // no record comes to show that it works
		w.expectReady(first)
	})
}

func (w *world) expectReady(pods ...*pod) {
	w.t.Helper()
	for _, p := range pods {
		if err := p.ready(); err != nil {
			w.t.Errorf("revision %s: Ready = %v, want nil", p.revision, err)
		}
	}
}

// A canary has proven itself, but no rebalance has told the leader.
func TestProvenMembersStayReadyWhilePaused(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		var down atomic.Bool
		for _, revision := range []string{"a", "b"} {
			w.startImage(image{revision: revision, step: failsIf(down.Load), onFailure: pauseOwned})
			time.Sleep(time.Minute)
		}
		down.Store(true)
		time.Sleep(time.Minute)
		w.expectReady(w.pods...)
	})
}

func TestPausedFailureEndsWithTheTrial(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		old := w.start("a")
		time.Sleep(time.Minute)
		fail := func(context.Context) error { return errFault }
		p := w.startImage(image{revision: "b", step: fail, onFailure: (*consumer.Consumer).PauseAll})
		time.Sleep(time.Minute)
		old.stop()
		time.Sleep(2 * time.Minute)
		w.expectReady(p)
	})
}

func TestStandbyStaysReadyInItsTrial(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		w.start("a")
		time.Sleep(time.Minute)
		p := w.start("b")
		p.consumer.PauseAll()
		time.Sleep(time.Minute)
		w.expectReady(p)
	})
}
