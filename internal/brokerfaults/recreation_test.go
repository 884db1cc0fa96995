package brokerfaults_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/brokerfaults"
)

// A commit names a topic and not its id, so Kafka stores a late commit for the
// recreated topic. The member must not resume from that offset.
func TestLateCommitSkipsNothingOfRecreatedTopic(t *testing.T) {
	var stored atomic.Bool
	o := sim.Options{OnCommit: func(c sim.Commit) {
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
