package brokerfaults_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestNewTopicOfPatternRevokesNothing(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		var revocations atomic.Int32
		w.CreateTopic(orders, 8)
		for range 4 {
			w.start(setup{config: consumer.Config{
				GroupProtocol: consumer.GroupProtocolConsumer,
				Topics:        []string{}, Pattern: consumer.Pattern{Match: []string{"orders.*"}},
				Callbacks: callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
					revocations.Add(1)
					return nil
				}},
			}})
			time.Sleep(2300 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		epoch := func() int32 {
			ended := eventsOf[consumer.RebalanceEnded](w.apps[0])
			return ended[len(ended)-1].Generation
		}
		before := epoch()
		revocations.Store(0)
		w.expectHandled(20*time.Second, createAndWrite(w, "orders-eu"))
		time.Sleep(2 * time.Minute)
		if epochs, n := epoch()-before, revocations.Load(); epochs != 1 || n > 0 {
			t.Errorf("the topic cost %d epochs and %d revocations", epochs, n)
		}
	})
}

// A topic is new if the pattern would have found it before, whatever else
// Subscribe changes.
func TestSubscribeJustAfterATopicAppears(t *testing.T) {
	for change, to := range map[string]struct{ names, match []string }{
		"none":    {nil, []string{"orders.*"}},
		"name":    {[]string{"refunds"}, []string{"orders.*"}},
		"pattern": {nil, []string{"orders.*", "ref.*"}},
		"named":   {[]string{"orders-eu"}, []string{"orders.*"}},
	} {
		t.Run(change, func(t *testing.T) {
			withHistory(t, []api{viaRun}, func(w *world, s setup) {
				old := createAndWrite(w, "refunds")
				s.config.Topics, s.config.Pattern.Match = []string{}, []string{"orders.*"}
				a := w.startAndWait(s)
				ids := createAndWrite(w, "orders-eu")
				w.must(a.consumer.Subscribe(to.names, consumer.Pattern{Match: to.match}))
				w.expectHandled(time.Minute, ids)
				w.expectSkipped(old)
			})
		})
	}
}

// The member's first metadata lacks the topic, as it does without the ACL.
func TestOldTopicThatSeemsNewIsLogged(t *testing.T) {
	tune.Slow(t)
	for age, want := range map[time.Duration]int{time.Minute: 0, 24 * time.Hour: 1} {
		t.Run(age.String(), func(t *testing.T) {
			withHistory(t, append(consumerAPIs, viaTransact), func(w *world, s setup) {
				for broker := range int32(3) {
					w.FreezeMetadata(broker)
				}
				ids := createAndWrite(w, "orders-eu")
				time.Sleep(age)
				var log logText
				s.config.Pattern.Match, s.config.Logger = []string{"orders.*"}, log.logger()
				w.startAndWait(s)
				for broker := range int32(3) {
					w.Refresh(broker)
				}
				w.expectHandled(time.Minute, ids)
				if n := log.count("counts as new"); n != want {
					w.t.Errorf("%d warnings, want %d:\n%s", n, want, &log.text)
				}
			})
		})
	}
}

// The topic was new when its start was stored, and the group then stood still.
func TestBacklogOfANewTopicIsNotLogged(t *testing.T) {
	withHistory(t, []api{viaRun}, func(w *world, s setup) {
		w.CreateTopic(europe.Topic, 1)
		w.SetCommitted(group, europe, 0, "assignkit:first-added=0")
		ids := w.Produce(europe, 10)
		time.Sleep(24 * time.Hour)
		var log logText
		s.config.Pattern.Match, s.config.Logger = []string{"orders.*"}, log.logger()
		w.start(s)
		w.expectHandled(time.Minute, ids)
		if log.count("level=WARN") > 0 {
			w.t.Errorf("want no warning:\n%s", &log.text)
		}
	})
}
