package succession_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// addRunning adds a member that has run for some time.
func (r *round) addRunning(revision string, age time.Duration, health protocol.Health, owned ...int32) {
	id := r.add(revision, 0, owned...).ID
	r.Rollouts[id] = protocol.Rollout{Revision: revision, Age: age, Size: 2, Health: health}
}

func (r *round) report(id string, change func(*protocol.Rollout)) {
	rollout := r.Rollouts[id]
	change(&rollout)
	r.Rollouts[id] = rollout
}

func (r *round) setHealth(id string, health protocol.Health) {
	r.report(id, func(rollout *protocol.Rollout) { rollout.Health = health })
}

// spreadWithoutSignal gives the round an assignor that knows no classes.
func (r *round) spreadWithoutSignal(t *testing.T) {
	unknown := sticky.ClassFunc(func(*strategy.Topic) []float64 { return nil })
	within := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints { return r.within })
	r.Assign = func(g *strategy.Group) (strategy.Assignment, error) {
		return strategy.Cooperative(sticky.Assignor{Within: within, Spread: unknown}).Assign(t.Context(), g)
	}
}

// Members 0 and 1 are old. Member 2 is the first of its revision.
func TestTrialGetsWorkWithoutASignalForSpread(t *testing.T) {
	for name, c := range map[string]struct {
		eligible func(member, partition int) bool
		patience time.Duration
		want     string
	}{
		"the first trial":   {patience: 1, want: "200111"},
		"a later trial":     {want: "200111"},
		"only the eligible": {eligible: func(m, i int) bool { return m != 2 || i != 2 }, want: "000211"},
	} {
		r := newRound(t, 6)
		r.spreadWithoutSignal(t)
		r.within.Eligible = c.eligible
		r.addRunning("a", time.Hour, protocol.HealthGood, 0, 1, 2)
		r.addRunning("a", time.Hour, protocol.HealthGood, 3, 4, 5)
		r.report(r.add("b", c.patience).ID, func(rollout *protocol.Rollout) { rollout.Proven = false })

		a, err := r.runChecked()

		if got := r.destinations(a); err != nil || got != c.want || !a.Withholds() {
			t.Errorf("%s: got %s (%v), want %s after a round of withholding", name, got, err, c.want)
		}
	}
}

// Members 0 and 1 are old. Member 2 is new, and fails.
func TestHandBack(t *testing.T) {
	const kept, handedBack = "001122", "001101"
	for name, c := range map[string]struct {
		change    func(*round)
		want      string
		handsBack int // members with the role
	}{
		"a failed trial":    {func(*round) {}, handedBack, 1},
		"an outage":         {func(r *round) { r.setHealth("0", protocol.HealthUnknown) }, kept, 0},
		"no revision":       {func(r *round) { delete(r.Rollouts, "0") }, kept, 0},
		"a proven revision": {func(r *round) { r.add("b", 1) }, kept, 0},
		"an old one fails": {func(r *round) {
			r.setHealth("2", protocol.HealthGood)
			r.setHealth("0", protocol.HealthFailing)
		}, kept, 0},
		"a waiting member gets no trial": {func(r *round) {
			r.report(r.add("b", 1).ID, func(rollout *protocol.Rollout) { rollout.Proven = false })
		}, handedBack, 2},
		"one that was proven before": {func(r *round) {
			r.Rollouts[r.add("b", 0).ID] = protocol.Rollout{Revision: "b", Passed: true}
		}, "001123", 0},
		"a rest outlasts doubt": {func(r *round) {
			r.setHealth("2", protocol.HealthResting)
			r.setHealth("0", protocol.HealthUnknown)
		}, handedBack, 1},
		"a third revision takes over": {func(r *round) { r.add("c", 1) }, "001133", 1},
		"the old ones stop": {func(r *round) {
			r.Group.Members[0].Draining = true
			r.Group.Members[1].Draining = true
		}, "222222", 0},
		"one partition is reserved": {func(r *round) {
			r.within = strategy.Constraints{Eligible: func(m, i int) bool { return m == 2 || i != 5 }}
		}, "001102", 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRound(t, 6)
			r.addRunning("a", time.Hour, protocol.HealthGood, 0, 1)
			r.addRunning("a", time.Hour, protocol.HealthGood, 2, 3)
			r.addRunning("b", time.Minute, protocol.HealthFailing, 4, 5)
			c.change(r)
			result, err := r.Run()
			handsBack := 0
			for _, s := range result.Roles {
				if s.Role == protocol.RoleHandsBack {
					handsBack++
				}
			}
			got := r.destinations(&result.Assignment)
			if err != nil || got != c.want || handsBack != c.handsBack {
				t.Errorf("%s with %d that hand back, %v; want %s with %d", got, handsBack, err, c.want, c.handsBack)
			}
		})
	}
}
