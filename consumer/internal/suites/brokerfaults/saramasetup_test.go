package brokerfaults_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// A loader is a Sarama handler whose Setup may load state for its partitions.
type loader struct {
	loads  bool
	loaded []int32

	setups, records, unloaded atomic.Int32
}

func (l *loader) Setup(s sarama.ConsumerGroupSession) error {
	l.setups.Add(1)
	if l.loads {
		l.loaded = s.Claims()[orders]
	}
	return nil
}

func (*loader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (l *loader) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for m := range c.Messages() {
		time.Sleep(100 * time.Millisecond)
		l.records.Add(1)
		if l.loads && !slices.Contains(l.loaded, m.Partition) {
			l.unloaded.Add(1)
		}
		s.MarkMessage(m, "")
	}
	return nil
}

// The second member gains the first one's partition while it reads its own.
func TestSetupSeesEveryPartition(t *testing.T) {
	onAssign := callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error { return nil }}
	for name, test := range map[string]struct {
		loads, allow bool
		callbacks    callbacks.Callbacks
		setups       int32
	}{
		"Setup loads state":   {loads: true, setups: 2},
		"Setup loads nothing": {setups: 1},
		"AllowLateClaims":     {loads: true, allow: true, setups: 1},
		"OnAssign":            {loads: true, callbacks: onAssign, setups: 1},
	} {
		t.Run(name, func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				simulate(t, sim.Options{}, func(w *world) {
					w.CreateTopic(orders, 2)
					config := consumer.Config{GroupProtocol: protocol, Callbacks: test.callbacks}
					first, second := &loader{}, &loader{loads: test.loads}
					group := consumer.SaramaHandler(second)
					if test.allow {
						group = group.AllowLateClaims()
					}
					leaving, _ := handlerOn(w, &saramaProgram{}, config, consumer.SaramaHandler(first))
					time.Sleep(20 * time.Second)
					handlerOn(w, &saramaProgram{}, config, group)
					time.Sleep(20 * time.Second)
					before := second.setups.Load()

					w.Produce(at(0), 300)
					w.Produce(at(1), 300)
					time.Sleep(time.Second)
					w.must(leaving.Close())
					time.Sleep(2 * time.Minute)

					if got := second.setups.Load() - before + 1; got != test.setups {
						t.Errorf("the member has had %d sessions with partitions, want %d", got, test.setups)
					}
					if got := first.records.Load() + second.records.Load(); got != 600 {
						t.Errorf("%d records were handled, want 600", got)
					}
					if got := second.unloaded.Load(); got > 0 && test.setups > 1 {
						t.Errorf("%d records came without their state, want none", got)
					}
				})
			})
		})
	}
}

func TestSaramaHandlersFailedFirstRecordComesAgain(t *testing.T) {
	withOrders(t, 1, 5, func(w *world) {
		failing := claimFunc(func(_ sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
			<-c.Messages()
			return errSink
		})
		_, result := handlerOn(w, &saramaProgram{}, consumer.Config{Start: latest}, consumer.SaramaHandler(failing))
		time.Sleep(10 * time.Second)

		w.Produce(at(0), 1)

		w.expectWrapped(<-result, errSink)
		w.expectCommitted(at(0), 5)
	})
}

// A transactor commits each record as AddMessageToTxn does, and marks nothing.
type transactor struct {
	loader
	world *world
}

func (h *transactor) ConsumeClaim(_ sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for m := range c.Messages() {
		h.records.Add(1)
		h.world.SetCommitted(group, at(int(m.Partition)), m.Offset+1, "")
	}
	return nil
}

func TestNextSessionResumesAtATransactionsCommit(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 2)
			config := consumer.Config{GroupProtocol: protocol, Commits: consumer.CommitManual}
			staying, other := &transactor{world: w}, &transactor{world: w}
			staying.loads = true
			handlerOn(w, &saramaProgram{}, config, consumer.SaramaHandler(staying))

			for range 2 {
				time.Sleep(20 * time.Second)
				leaving, _ := handlerOn(w, &saramaProgram{}, config, consumer.SaramaHandler(other))
				time.Sleep(20 * time.Second)
				w.produceAll(2, 100)
				time.Sleep(20 * time.Second)
				w.must(leaving.Close())
			}
			w.produceAll(2, 100)
			time.Sleep(time.Minute)

			if got := staying.setups.Load(); got < 3 {
				t.Errorf("the member has had %d sessions, want at least 3", got)
			}
			if got := staying.records.Load() + other.records.Load(); got != 600 {
				t.Errorf("%d records were handled, want 600", got)
			}
		})
	})
}
