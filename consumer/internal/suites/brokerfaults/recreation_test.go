package brokerfaults_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// Before Kafka 4.2, a commit identifies its topic by name, so a late commit is
// stored for the recreated topic. The member must not resume from that offset.
func TestLateCommitSkipsNothingOfRecreatedTopic(t *testing.T) {
	var stored atomic.Bool
	o := sim.Options{OffsetsByName: true, OnCommit: func(c sim.Commit) {
		if c.Before.Offset == -1 && c.After.Offset == 10 {
			stored.Store(true)
		}
	}}
	simulate(t, o, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 10)
		produced := make(chan []sim.RecordID, 1)
		recreate := sync.OnceFunc(func() {
			w.DeleteTopic(orders)
			w.CreateTopic(orders, 1)
			produced <- w.Produce(at(0), 30)
		})
		w.start(setup{
			config: consumer.Config{Commits: consumer.CommitManual},
			handle: func(m *consumer.Message) {
				if m.Offset == 9 {
					recreate()
				}
			},
		})
		w.expectHandled(30*time.Second, <-produced)
		if !stored.Load() {
			w.t.Error("the late commit was not stored, so the test proves nothing")
		}
	})
}

// The old topic's records are still being handled and committed when the new,
// empty one is created.
func TestLateCommitsDoNotOutliveTheirTopic(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			w.Produce(at(0), 500)
			recreate := sync.OnceFunc(func() {
				w.DeleteTopic(orders)
				w.CreateTopic(orders, 1)
			})
			s := setup{
				api: via, waitMissing: true, config: consumer.Config{Commits: consumer.CommitManual},
				handle: func(m *consumer.Message) {
					if m.Offset == 40 {
						recreate()
					}
				},
			}
			a := w.start(s)
			time.Sleep(time.Minute)
			a.stop()

			ids := w.Produce(at(0), 600)
			w.start(s)
			w.expectHandled(time.Minute, ids)
		})
	})
}

// The member closes before it has noticed the new topic.
func TestLastCommitSkipsNothingOfRecreatedTopic(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			w.Produce(at(0), 500)
			cfg := consumer.Config{GroupProtocol: protocol}
			backlog := make(chan struct{})
			a := w.start(setup{config: cfg, handle: func(m *consumer.Message) {
				if m.Offset == 120 {
					close(backlog)
					time.Sleep(time.Millisecond)
				}
			}})
			<-backlog
			w.Ignore(kmsg.Metadata, kmsg.Fetch)
			w.DeleteTopic(orders)
			w.CreateTopic(orders, 1)
			ids := w.Produce(at(0), 600)
			_ = a.consumer.Close() // Close may return an error for the rejected commit
			w.Ignore()
			w.start(setup{config: cfg})
			w.expectHandled(time.Minute, ids)
		})
	})
}

// An idle member renews its offsets by topic name, before it knows of the new
// topic. With one broker, it needs 5 s to confirm a deletion.
func TestRenewalSkipsNothingOfRecreatedTopic(t *testing.T) {
	for name, end := range map[string]func(*app){
		"last": func(a *app) {
			_ = a.close() // it may report the failed metadata refresh
			<-a.Done
		},
		"periodic": func(a *app) {
			time.Sleep(time.Minute)
			a.crash()
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEach(t, append(consumerAPIs, viaTransact), func(t *testing.T, via api) {
				forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
					simulate(t, sim.Options{Brokers: 1, OffsetsByName: true}, func(w *world) {
						w.CreateTopic(orders, 1)
						s := setup{api: via, config: consumer.Config{GroupProtocol: protocol, Start: latest}}
						a := w.start(s)
						time.Sleep(10 * time.Second) // a stored start brings a renewal every 5 s
						w.expectHandled(time.Minute, w.Produce(at(0), 10))
						w.expectCommitted(at(0), 10)

						w.DeleteTopic(orders)
						time.Sleep(time.Second)
						w.Ignore(kmsg.Metadata)
						w.CreateTopic(orders, 1)
						ids := w.Produce(at(0), 30)
						end(a)

						w.Ignore()
						s.config.Start = callbacks.Start{}
						w.start(s)
						w.expectHandled(2*time.Minute, ids)
					})
				})
			})
		})
	}
}
