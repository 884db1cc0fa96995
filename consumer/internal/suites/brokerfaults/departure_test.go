package brokerfaults_test

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// inEachShutdown calls inEachGroup once for each way in which a member can shut
// down.
func inEachShutdown(t *testing.T, test func(w *world, s setup, stop func(*app))) {
	for _, how := range []string{"close", "cancel", "static"} {
		t.Run(how, func(t *testing.T) {
			inEachGroup(t, "", func(w *world, s setup) {
				if how == "static" {
					s.config.InstanceID = "one"
				}
				test(w, s, func(a *app) {
					if how == "cancel" {
						a.Cancel()
						<-a.Done
					} else {
						a.stop()
					}
				})
			})
		})
	}
}

func TestNewPartitionsOutliveTheLastMember(t *testing.T) {
	tune.Slow(t)
	for name, change := range map[string]func(*world) []sim.RecordID{
		"created":   func(w *world) []sim.RecordID { return createAndWrite(w, "orders-eu") },
		"recreated": func(w *world) []sim.RecordID { w.DeleteTopic(orders); return createAndWrite(w, orders) },
		"grown":     growAndWrite,
	} {
		t.Run(name, func(t *testing.T) {
			inEachShutdown(t, func(w *world, s setup, stop func(*app)) {
				if name == "created" {
					s.config.Pattern.Match = []string{"orders.*"}
				}
				a := w.start(s)
				time.Sleep(5 * time.Second)
				ids := change(w)
				stop(a)
				w.start(s)
				w.expectHandled(20*time.Second, ids)
			})
		})
	}
}

func TestNewTopicOutlivesRollingDeploy(t *testing.T) {
	tune.Slow(t)
	for name, exclude := range map[string][]string{"regex": nil, "names": {"other"}} {
		for _, overlap := range []time.Duration{0, time.Second, 4 * time.Second} {
			t.Run(name+"/"+overlap.String(), func(t *testing.T) {
				inEachGroup(t, "allow", func(w *world, s setup) {
					s.config.Pattern = consumer.Pattern{Match: []string{"orders.*"}, Exclude: exclude}
					a := w.start(s)
					time.Sleep(5 * time.Second)
					ids := createAndWrite(w, "orders-eu")
					w.start(s)
					time.Sleep(overlap)
					a.stop()
					w.expectHandled(15*time.Second, ids)
				})
			})
		}
	}
}

// Leaving members store the starts of a new topic's partitions, while another
// member reads the topic and commits offsets. No start may overwrite an
// offset.
func TestStartsReplaceNoOffset(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		o := sim.Options{OnCommit: func(c sim.Commit) {
			if c.After.Offset < max(0, c.Before.Offset) {
				t.Errorf("%s replaced offset %d of %s", c.Client, c.Before.Offset, name(c.Partition))
			}
		}}
		simulate(t, o, func(w *world) {
			w.CreateTopic(orders, 2)
			s := setup{config: consumer.Config{
				GroupProtocol: protocol, Start: latest, Commits: consumer.CommitManual,
				Pattern: consumer.Pattern{Match: []string{"orders.*"}},
			}}
			apps := []*app{w.start(s), w.start(s), w.start(s)}
			time.Sleep(15 * time.Second)
			ids := createAndWrite(w, "orders-eu")
			var closing sync.WaitGroup
			closing.Go(apps[0].stop)
			closing.Go(apps[1].stop)
			closing.Wait()
			w.expectHandled(time.Minute, ids)
			w.expectNoRepeats()
		})
	})
}

func TestUnstartedTopicIsLogged(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		var log logText
		s := setup{config: consumer.Config{
			GroupProtocol: consumer.GroupProtocolConsumer, Start: latest,
			Pattern: consumer.Pattern{Match: []string{"orders.*"}}, Logger: log.logger(),
		}}
		a := w.start(s)
		time.Sleep(2 * time.Second)
		createAndWrite(w, "orders-eu")
		w.start(s)
		w.Ignore(kmsg.OffsetFetch)
		a.stop()
		w.Ignore()
		time.Sleep(40 * time.Second)
		for _, line := range []string{
			"waiting for running members", "storing start offsets failed", "no member has started",
		} {
			if log.count(line) == 0 {
				t.Errorf("the log lacks %q", line)
			}
		}
	})
}

// The member notices the recreation while shutdown waits for its handler.
func TestRecreationIsNoFailureOfClose(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			a := w.start(setup{
				config: consumer.Config{GroupProtocol: protocol, Start: latest, HandOver: consumer.HandOver{Off: true}},
				handle: func(*consumer.Message) { time.Sleep(300 * time.Millisecond) },
			})
			time.Sleep(5 * time.Second)
			w.Produce(at(0), 100)
			time.Sleep(time.Second)
			w.DeleteTopic(orders)
			w.CreateTopic(orders, 1)
			a.stop()
			if late := eventsOf[consumer.HandlerCancelled](a); len(late) > 0 {
				t.Errorf("a handler is reported as late: %+v", late)
			}
		})
	})
}
