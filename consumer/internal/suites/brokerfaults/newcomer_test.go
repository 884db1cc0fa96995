package brokerfaults_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// inEachGroup runs a test in each kind of group, with and without commits. The
// skip parameter names a kind of group to omit. Members start at the latest
// offset. The "orders" topic has 20 older records, which no member may handle.
func inEachGroup(t *testing.T, skip string, test func(w *world, s setup)) {
	for kind, cfg := range map[string]consumer.Config{
		"classic":  {},
		"allow":    {Conversion: consumer.ConversionAllow},
		"consumer": {GroupProtocol: consumer.GroupProtocolConsumer},
	} {
		if kind == skip {
			continue
		}
		for name, mode := range map[string]consumer.CommitMode{
			"commits": consumer.CommitAuto, "no commits": consumer.CommitManual,
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				simulate(t, sim.Options{}, func(w *world) {
					w.CreateTopic(orders, 2)
					old := w.produceAll(2, 10)
					cfg.Start, cfg.Commits = latest, mode
					test(w, setup{config: cfg, noCommits: true})
					if n := len(old) - len(w.handled.missing(old)); n > 0 {
						w.t.Errorf("%d records from before the start were handled", n)
					}
				})
			})
		}
	}
}

// createAndWrite creates a topic with 40 records.
func createAndWrite(w *world, topic string) (ids []sim.RecordID) {
	w.CreateTopic(topic, 4)
	for n := range 4 {
		p := at(n)
		p.Topic = topic
		ids = append(ids, w.Produce(p, 10)...)
	}
	return ids
}

func TestNewcomerReadsAddedPartitions(t *testing.T) {
	for _, start := range []callbacks.Start{latest, {From: callbacks.FromOffset, Offset: 10}} {
		t.Run(start.From.String(), func(t *testing.T) {
			inEachGroup(t, "", func(w *world, s setup) {
				s.config.Start = start
				w.start(s)
				time.Sleep(5 * time.Second)
				ids := growAndWrite(w)
				w.start(s)
				w.expectHandled(30*time.Second, ids)
			})
		})
	}
}

func TestNewcomerReadsNewTopicOfPattern(t *testing.T) {
	for _, match := range []string{"orders.*", "orders-.*"} { // the second pattern matches no topic at first
		t.Run(match, func(t *testing.T) {
			inEachGroup(t, "", func(w *world, s setup) {
				s.config.Topics, s.config.Pattern.Match = []string{}, []string{match}
				w.start(s)
				time.Sleep(5 * time.Second)
				ids := createAndWrite(w, "orders-eu")
				w.start(s)
				w.expectHandled(30*time.Second, ids)
			})
		})
	}
}

func TestNewcomerReadsRecreatedTopic(t *testing.T) {
	inEachGroup(t, "", func(w *world, s setup) {
		w.start(s)
		time.Sleep(5 * time.Second)
		w.DeleteTopic(orders)
		ids := createAndWrite(w, orders)
		w.start(s)
		w.expectHandled(time.Minute, ids)
	})
}

// A topic appears or grows while the static leader is down. The follower has seen
// that, or only knows how things were before.
func TestRestartedLeaderLearnsWhatIsNew(t *testing.T) {
	tune.Slow(t)
	changes := map[string]func(*world) []sim.RecordID{
		"topic": func(w *world) []sim.RecordID { return createAndWrite(w, "orders-eu") }, "partitions": growAndWrite,
	}
	for what, change := range changes {
		for _, seen := range []bool{true, false} {
			t.Run(fmt.Sprint(what, "/seen=", seen), func(t *testing.T) {
				inEachGroup(t, "consumer", func(w *world, s setup) {
					s.config.Topics, s.config.Pattern.Match = []string{}, []string{"orders.*"}
					static := s
					static.config.InstanceID = "pod"
					leader := w.startAndWait(static)
					follower := w.start(s)
					time.Sleep(20 * time.Second)
					leader.stop()
					follower.network.Delay(kmsg.OffsetCommit, time.Second) // its stored starts come too late
					follower.network.Delay(kmsg.JoinGroup, 12*time.Second)
					if !seen {
						time.AfterFunc(time.Minute, follower.network.FreezeMetadata())
					}
					ids := change(w)
					time.Sleep(11 * time.Second)
					w.start(static)
					w.expectHandled(2*time.Minute, ids)
				})
			})
		}
	}
}

// The test omits classic groups without ConversionAllow. They skip a recreated
// topic's uncommitted records if no member survives.
func TestRecreatedTopicOutlivesItsFirstOwner(t *testing.T) {
	inEachGroup(t, "classic", func(w *world, s setup) {
		s.config.Commits = consumer.CommitManual
		first := w.start(s)
		time.Sleep(5 * time.Second)
		w.DeleteTopic(orders)
		ids := createAndWrite(w, orders)
		w.expectHandled(time.Minute, ids)
		first.crash()
		w.start(s)
		time.Sleep(2 * time.Minute)
		if n := w.handled.repeats(); n != len(ids) {
			w.t.Errorf("the next member handled %d of %d uncommitted records", n, len(ids))
		}
	})
}

func TestFirstStartOfEachGroupStaysAtLatest(t *testing.T) {
	for _, gap := range []time.Duration{0, time.Second, 5 * time.Second} {
		t.Run(gap.String(), func(t *testing.T) {
			inEachGroup(t, "", func(w *world, s setup) {
				for range 3 {
					w.start(s)
					time.Sleep(gap)
				}
				time.Sleep(12 * time.Second)
				w.expectHandled(time.Second, w.produceAll(2, 1))
			})
		})
	}
}

// A new member subscribes a running group to a topic that existed before the
// group started.
func TestOldTopicStartsAtLatestInRunningGroup(t *testing.T) {
	for _, how := range []string{"name", "pattern"} {
		t.Run(how, func(t *testing.T) {
			inEachGroup(t, "", func(w *world, s setup) {
				w.CreateTopic("refunds", 2)
				s.config.Topics = []string{"refunds"}
				w.start(s)
				time.Sleep(5 * time.Second)
				if how == "name" {
					s.config.Topics = []string{"refunds", orders}
				} else {
					s.config.Pattern.Match = []string{"ord.*"}
				}
				a := w.start(s)
				time.Sleep(10 * time.Second)
				if how == "pattern" && s.config.GroupProtocol != "" {
					if err := a.consumer.Ready(); err == nil || !strings.Contains(err.Error(), orders) {
						w.t.Errorf("Ready returned %v while the member waits", err)
					}
					time.Sleep(25 * time.Second)
				}
				w.expectHandled(time.Second, w.produceAll(2, 1))
				w.within(time.Second, a.consumer.Ready)
			})
		})
	}
}
