package brokerfaults_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

func (a *app) expectOneTrouble(want string) {
	a.world.t.Helper()
	if got := eventsOf[consumer.GroupTrouble](a); len(got) != 1 || !strings.Contains(got[0].Err.Error(), want) {
		a.world.t.Errorf("%s reported %v, want %q", a.Name, got, want)
	}
}

func TestUnansweredDescribeKeepsCoordinator(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 6)
		w.Ignore(kmsg.ConsumerGroupDescribe)
		for range 3 {
			w.start(setup{config: consumer.Config{GroupProtocol: consumer.GroupProtocolConsumer}})
			time.Sleep(time.Minute)
		}
		w.expectHandled(time.Second, w.produceAll(6, 1))
		for _, a := range w.apps {
			if got := eventsOf[consumer.CoordinatorLost](a); len(got) > 0 {
				t.Errorf("%s lost the coordinator %d times", a.Name, len(got))
			}
			a.expectNoLoss()
			a.expectOneTrouble("without hand-over")
		}
	})
}

func TestLargeDescriptionEndsHandOver(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		s := setup{config: consumer.Config{GroupProtocol: consumer.GroupProtocolConsumer, TopicInterval: time.Hour}}
		for n := range 151 {
			s.config.Topics = append(s.config.Topics, fmt.Sprintf("%0240d", n))
			w.CreateTopic(s.config.Topics[n], 1)
		}
		for range 8 {
			w.start(s)
		}
		time.Sleep(10 * time.Second)
		w.apps[7].expectOneTrouble("too large")
	})
}

func TestStableGroupSendsOnlyItsHeartbeats(t *testing.T) {
	var mu sync.Mutex
	counts := map[kmsg.Key]int{}
	count := func(_ string, key kmsg.Key) {
		mu.Lock()
		defer mu.Unlock()
		counts[key]++
	}
	simulate(t, sim.Options{OnRequest: count}, func(w *world) {
		w.CreateTopic(orders, 6)
		for range 3 {
			w.start(setup{config: consumer.Config{GroupProtocol: consumer.GroupProtocolConsumer}})
		}
		time.Sleep(time.Minute)
		mu.Lock()
		clear(counts)
		mu.Unlock()
		time.Sleep(time.Minute) // twenty intervals
		mu.Lock()
		defer mu.Unlock()
		heartbeats, describes := counts[kmsg.ConsumerGroupHeartbeat], counts[kmsg.ConsumerGroupDescribe]
		if heartbeats < 57 || heartbeats > 63 || describes > 0 {
			t.Errorf("heartbeats, describe requests = %d, %d, want 60 and none", heartbeats, describes)
		}
	})
}
