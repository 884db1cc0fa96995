package brokerfaults_test

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

var successor = setup{config: consumer.Config{GroupProtocol: consumer.GroupProtocolConsumer, InstanceID: "one"}}

func TestStaticMemberDropsInheritedRegex(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		ids := createAndWrite(w, "refunds")
		w.AddDepartedMember("one", "ref.*", "")
		w.start(successor)
		time.Sleep(5 * time.Second)
		w.start(setup{config: consumer.Config{
			GroupProtocol: consumer.GroupProtocolConsumer, Topics: []string{"refunds"},
		}})
		w.expectHandled(30*time.Second, ids)
	})
}

func TestStaticMemberReportsInheritedRack(t *testing.T) {
	for rack, want := range map[string]int{"": 1, "new": 0} {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 2)
			w.AddDepartedMember("one", "", "old")
			s := successor
			s.config.Rack = rack
			a := w.start(s)
			time.Sleep(2 * time.Minute)
			w.AddPartitions(orders, 1) // starts a new group epoch
			time.Sleep(time.Minute)
			got := eventsOf[consumer.GroupTrouble](a)
			if len(got) != want || want > 0 && !strings.Contains(got[0].Err.Error(), `"old"`) {
				t.Errorf("with rack %q: %v", rack, got)
			}
		})
	}
}
