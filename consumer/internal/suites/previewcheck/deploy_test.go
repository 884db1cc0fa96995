package previewcheck

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// stepInterval lets a live group settle between the steps of a deploy.
const stepInterval = 5 * time.Second

func TestDeployWithRevisionsMatchesLiveGroup(t *testing.T) {
	tune.Slow(t)
	all := []string{"*"}
	for _, c := range []struct {
		name         string
		deploy       simulation.Deploy
		closeTimeout time.Duration
	}{
		{"stop-first", simulation.Deploy{Members: all}, time.Minute},
		{"surge", simulation.Deploy{Members: all, Surge: 1}, time.Minute},
		{"batches", simulation.Deploy{Members: all, Surge: 1, MaxUnavailable: 2}, time.Minute},
		{"partial", simulation.Deploy{Members: []string{"m[23]"}, Surge: 2}, time.Minute},
		{"all-at-once", simulation.Deploy{Members: all, MaxUnavailable: 4}, time.Minute},
		{"late-successor", simulation.Deploy{Members: all}, 8 * time.Second},
		{"late-predecessor", simulation.Deploy{Members: all, Surge: 2}, 7 * time.Second},
	} {
		for _, p := range policies(t) {
			if p.name != "sticky" && p.name != "roundrobin" && !strings.Contains(p.name, "joined") {
				continue
			}
			eager := p.create
			p.create = func() strategy.Assignor { return strategy.Cooperative(eager()) }
			run := func(t *testing.T) { compareDeploy(t, p, c.deploy, c.closeTimeout) }
			embeddedtest.RunVirtual(t, c.name+"-"+p.name, run)
		}
	}
}

func compareDeploy(t *testing.T, p policy, deploy simulation.Deploy, closeTimeout time.Duration) {
	topics := []string{"a", "b"}
	s := &simulation.Scenario{Group: strategy.Group{
		Name:    "g",
		Topics:  []strategy.Topic{{Name: "a", Partitions: 11}, {Name: "b", Partitions: 7}},
		Members: []strategy.Member{{ID: "m1", Topics: topics}},
	}}
	revision := "old"
	live := startGroup(t, p, &s.Group, func(cfg *consumer.Config) {
		cfg.Revision, cfg.CloseTimeout = revision, closeTimeout
	})
	live.settle()
	for n := 2; n <= 4; n++ {
		join := simulation.Join{Members: []strategy.Member{{ID: fmt.Sprint("m", n), Topics: topics}}}
		s.Events = append(s.Events, join)
		live.apply(join)
		live.settle()
	}
	s.Events = append(s.Events, deploy)
	steps, preview := previewDeploy(t, s, p.create(), closeTimeout)

	revision = "new"
	live.added.Store(0)
	for _, step := range steps {
		words := strings.Fields(step.Event)
		action, id := words[2], words[3]
		before := live.added.Load()
		if action == "join" {
			live.join(strategy.Member{ID: id, Topics: topics})
		} else {
			live.beginShutdown(id)
		}
		time.Sleep(stepInterval)
		if len(live.members) == 0 {
			// When all members stop, one's LeaveGroup races with the others' SyncGroup.
			// The losers rejoin, and are assigned partitions on their way out.
			live.added.Store(before)
		}
	}
	time.Sleep(closeTimeout)
	live.settle()
	got, want := preview.WithRevisions.Moves, int(live.added.Load())
	if got != want {
		t.Errorf("the preview has %d moves, and the live group %d", got, want)
	}
	t.Logf("%d partitions: %d moves, and %d with revisions", preview.Partitions, preview.Moves, got)
}

// previewDeploy returns the steps and moves of the deploy with which s ends.
func previewDeploy(
	t *testing.T, s *simulation.Scenario, a strategy.Assignor, closeTimeout time.Duration,
) ([]simulation.Step, simulation.DeployMoves) {
	r, err := simulation.Run(t.Context(), s, a.Name(), a)
	if err != nil {
		t.Fatal(err)
	}
	o := simulation.DeployOptions{CloseTimeout: closeTimeout}
	for i := range r.Steps[1:] {
		o.At = append(o.At, time.Duration(i)*stepInterval)
	}
	list, err := simulation.Deploys(t.Context(), s, r, a, o)
	if err != nil || list[0].WithRevisions == nil {
		t.Fatal(list, err)
	}
	return r.Steps[list[0].FirstStep:], list[0]
}
