package brokerfaults_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

const lateRevokeTimeout = 10 * time.Second

// A lateSeek is the story of a handler that finishes 10 of 100 records, and seeks
// to the next while its member stops. It ignores the seek's error.
type lateSeek struct {
	after   time.Duration // from the stop to the seek
	byTime  bool
	cancels bool // Run's context ends, in place of Stop
	want    error
}

func TestSeekDuringARevocation(t *testing.T) {
	for name, story := range map[string]lateSeek{
		"draining":          {after: time.Second},
		"draining, by time": {after: time.Second, byTime: true},
		"handler cancelled": {after: lateRevokeTimeout + 500*time.Millisecond},
		"Run cancelled":     {after: 100 * time.Millisecond, cancels: true},
		"abandoned":         {after: 2 * lateRevokeTimeout, want: consumer.ErrNotOwned},
	} {
		t.Run(name, func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				forEach(t, []api{viaRun, viaBatch, viaPoll, viaTransact, "Workers"}, func(t *testing.T, via api) {
					s := setup{api: via}
					if via == "Workers" {
						s.config = keyed(3, 1)
					}
					s.config.GroupProtocol = protocol
					s.config.RevokeTimeout = lateRevokeTimeout
					withOrders(t, 1, 10, func(w *world) { story.play(w, s) })
				})
			})
		})
	}
}

func (l lateSeek) play(w *world, s setup) {
	time.Sleep(time.Second)
	to := offset(10)
	if l.byTime {
		to = callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now()}
	}
	w.Produce(at(0), 90)
	reached, result := make(chan struct{}), make(chan error, 1)
	var sought atomic.Bool
	seeking := s
	seeking.handler = func(_ context.Context, m *consumer.Message) error {
		if m.Offset < 10 {
			w.handled.add(sim.ID(m.Value))
		} else if !sought.Swap(true) {
			close(reached)
			time.Sleep(l.after)
			result <- m.Seek(to)
		}
		return nil
	}
	a := w.start(seeking)
	<-reached
	if l.cancels {
		a.Cancel()
	} else {
		a.consumer.Stop()
	}
	w.expectWrapped(<-result, l.want)
	<-a.Done
	if l.want == nil && (s.api != viaTransact || l.after == time.Second) { // transact drops a cancelled batch
		w.expectCommitted(at(0), 10)
	}
	w.start(s)
	w.expectHandled(time.Minute, w.Log(at(0)).Records)
}

// The last commit may be under way once no record is in flight.
func TestSeekIsRefusedAfterTheLastRecord(t *testing.T) {
	withOrders(t, 2, 1, func(w *world) {
		release := make(chan struct{})
		a := w.start(setup{handle: func(m *consumer.Message) {
			if m.Partition == 1 {
				<-release
			}
		}})
		w.expectCommitted(at(0), 1)
		a.consumer.Stop()
		time.Sleep(time.Second)
		w.expectWrapped(a.consumer.Seek(at(0), offset(0)), consumer.ErrNotOwned)
		close(release)
	})
}

// A handler seeks to the rest of its batch, and then fails to write its part, as
// the shutdown has closed its sink.
func TestLateSeekSkipsNoFailedRecord(t *testing.T) {
	forEach(t, []api{viaRun, viaBatch, viaPoll, viaTransact}, func(t *testing.T, via api) {
		withOrders(t, 1, 100, func(w *world) {
			var c *consumer.Consumer
			s := setup{api: via, built: func(built *consumer.Consumer) { c = built }}
			var log logText
			s.config.Logger = log.logger()
			var sought atomic.Bool
			s.handler = func(_ context.Context, m *consumer.Message) error {
				if !sought.Swap(true) {
					c.Stop()
					time.Sleep(time.Second)
					w.expectWrapped(m.Seek(offset(10)))
					c.GiveBack()
				}
				return errSink
			}
			<-w.start(s).Done
			if n := log.count("a seek during the revocation"); n != 1 {
				w.t.Errorf("%d warnings of the seek, want 1", n)
			}
			w.start(setup{})
			w.expectHandled(time.Minute, w.Log(at(0)).Records)
		})
	})
}

// With Workers, a handler seeks past its record, and then fails to write it.
func TestLateSeekOfAWorkerSkipsNoFailedRecord(t *testing.T) {
	for _, target := range []string{"next", "unfetched", "latest", "now"} {
		for _, caller := range []string{"handler", "goroutine"} {
			t.Run(target+", "+caller, func(t *testing.T) {
				forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
					withOrders(t, 1, 10, func(w *world) { seekPastAndFail(w, protocol, target, caller) })
				})
			})
		}
	}
}

func seekPastAndFail(w *world, protocol consumer.GroupProtocol, target, caller string) {
	var c *consumer.Consumer
	s := setup{config: keyed(3, 1), built: func(built *consumer.Consumer) { c = built }}
	s.config.GroupProtocol = protocol
	s.handler = func(_ context.Context, m *consumer.Message) error {
		c.Stop()
		time.Sleep(time.Second)
		w.Produce(at(0), 10)
		now := callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now()}
		to := map[string]callbacks.Start{"next": offset(1), "unfetched": offset(15), "latest": latest, "now": now}
		if caller == "handler" {
			w.expectWrapped(m.Seek(to[target]))
			return errSink
		}
		result := make(chan error)
		go func() { result <- c.Seek(at(0), to[target]) }()
		if target == "now" { // it might lead back
			w.expectWrapped(<-result)
		} else {
			w.expectWrapped(<-result, consumer.ErrNotOwned)
		}
		return errSink
	}
	<-w.start(s).Done
	w.start(setup{config: s.config})
	w.expectHandled(time.Minute, w.Log(at(0)).Records)
}
