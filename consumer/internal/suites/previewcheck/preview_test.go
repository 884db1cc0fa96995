package previewcheck

import (
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

var (
	firstSeed = flag.Uint64("seeded.first", 0, "the first seed")
	seedCount = flag.Uint64("seeded.count", 0, "the number of seeds; 0 selects the default")
)

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // rules warn of partitions that cannot stay together
	tune.LessGC()
	embeddedtest.Main(m)
}

func TestPreviewMatchesLiveGroup(t *testing.T) {
	count := *seedCount
	if count == 0 {
		count = uint64(tune.Cases(16 * len(policies(t))))
	}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		p := policyOf(t, seed)
		s := drawScenario(rand.New(rand.NewPCG(seed, 0)), p.create(), true)
		embeddedtest.RunVirtual(t, fmt.Sprintf("%d-%s", seed, p.name), func(t *testing.T) { compare(t, p, s) })
	}
}

// compare checks the owners after each step, and then the sequence of groups
// that the assignors got.
func compare(t *testing.T, p policy, s *simulation.Scenario) {
	var previewed, played tape
	create := previewed.record(p).create
	a := create()
	if p.perMember {
		a = simulation.PerMember(a, func(*strategy.Member) (strategy.Assignor, error) { return create(), nil })
	}
	preview, err := simulation.Run(t.Context(), s, p.name, a)
	if err != nil {
		t.Fatal(err)
	}

	// Without a delay, a member that leaves or rejoins at once could overtake
	// another's SyncGroup, which then misses that generation by chance.
	network := faultnet.New(embeddedtest.Dialer{}.DialContext)
	network.SetRoundTrip(2 * time.Millisecond)
	delay := func(cfg *consumer.Config) { cfg.Sarama.Net.Proxy.Dialer = network }

	live := startGroup(t, played.record(p), &s.Group, delay)
	for i, event := range stepEvents(s, preview) {
		step := &preview.Steps[i]
		live.apply(event)
		live.settle()
		got, want := fmt.Sprint(step.Assignment.Members), fmt.Sprint(live.owners())
		if got != want {
			t.Errorf("step %d (%s):\npreview %s\nlive    %s", i, step.Event, got, want)
			break
		}
		t.Logf("step %d (%s): %s", i, step.Event, got)
	}

	got, want := append(previewed.read(), "no call"), append(played.read(), "no call")
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("call %d:\npreview %s\nlive    %s", i, got[i], want[i])
		}
	}
}

// stepEvents returns an event for each step of a result: nil for the start, and
// joins and leaves for a deploy.
func stepEvents(s *simulation.Scenario, r *simulation.Result) []simulation.Event {
	events := []simulation.Event{nil}
	for _, event := range s.Events {
		deploy, ok := event.(simulation.Deploy)
		if !ok {
			events = append(events, event)
			continue
		}

		for _, step := range r.Steps[len(events):][:2*len(deploy.Members)] {
			words := strings.Fields(step.Event) // as in "deploy 1/4: leave m1"
			i := slices.IndexFunc(step.Group.Members, func(m strategy.Member) bool { return m.ID == words[3] })
			if i < 0 {
				events = append(events, simulation.Leave{Members: words[3:]})
			} else {
				events = append(events, simulation.Join{Members: step.Group.Members[i : i+1]})
			}
		}
	}
	return events
}

// policyOf takes the policies in turn, each as it is and as a cooperative one.
func policyOf(t *testing.T, seed uint64) policy {
	all := policies(t)
	p := all[seed/2%uint64(len(all))]
	if seed%2 == 0 {
		return p
	}
	eager := p.create
	p.name += "?cooperative"
	p.create = func() strategy.Assignor { return strategy.Cooperative(eager()) }
	return p
}
