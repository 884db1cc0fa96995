package previewcheck

import (
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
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
		s := drawScenario(rand.New(rand.NewPCG(seed, 0)), p.create())
		embeddedtest.RunVirtual(t, fmt.Sprintf("%d-%s", seed, p.name), func(t *testing.T) { compare(t, p, s) })
	}
}

func compare(t *testing.T, p policy, s *simulation.Scenario) {
	a := p.create()
	if p.perMember {
		a = simulation.PerMember(a, func(*strategy.Member) (strategy.Assignor, error) { return p.create(), nil })
	}
	preview, err := simulation.Run(t.Context(), s, p.name, a)
	if err != nil {
		t.Fatal(err)
	}
	live := startGroup(t, p, &s.Group, func(*consumer.Config) {})
	for i, step := range preview.Steps {
		if i > 0 {
			live.apply(s.Events[i-1])
		}
		live.settle()
		got, want := fmt.Sprint(step.Assignment.Members), fmt.Sprint(live.owners())
		if got != want {
			t.Fatalf("step %d (%s):\npreview %s\nlive    %s", i, step.Event, got, want)
		}
		t.Logf("step %d (%s): %s", i, step.Event, got)
	}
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
