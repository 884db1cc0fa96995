package saramawrap_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// A deployStep is one release of a service that has callbacks.
type deployStep struct {
	strategies  []func() sarama.BalanceStrategy
	assignors   []strategy.Assignor
	protocol    string // that the group has once all members run this release
	cooperative bool
}

func (step deployStep) apply(s setup) setup {
	s.Assignors = step.assignors
	return adjusted(s, func(c *sarama.Config) {
		var strategies []sarama.BalanceStrategy
		for _, newStrategy := range step.strategies {
			strategies = append(strategies, newStrategy())
		}
		c.Consumer.Group.Rebalance.GroupStrategies = strategies
	})
}

var (
	onlyRange       = []func() sarama.BalanceStrategy{sarama.NewBalanceStrategyRange}
	onlyCooperative = []func() sarama.BalanceStrategy{sarama.NewBalanceStrategyCooperativeSticky}
)

// waysToCooperative have the releases that take a group from eager to
// cooperative, as docs/migrate/wrap-sarama.md lists them. The way back has the
// same releases in reverse.
var waysToCooperative = map[string][]deployStep{
	"no assignors": {
		{strategies: onlyRange, protocol: "range"},
		{strategies: slices.Concat(onlyCooperative, onlyRange), protocol: "cooperative-sticky"},
		{strategies: onlyCooperative, protocol: "cooperative-sticky", cooperative: true},
	},
	"a cooperative assignor": {
		{strategies: onlyRange, assignors: []strategy.Assignor{cooperativeSticky}, protocol: "cooperative-sticky"},
		{
			strategies: onlyCooperative, assignors: []strategy.Assignor{cooperativeSticky},
			protocol: "cooperative-sticky", cooperative: true,
		},
	},
	"an eager assignor": fromRoundRobinTo(strategy.Cooperative(roundrobin.Assignor{})),
	// The wrapper itself puts this one into strategy.Cooperative.
	"an assignor that stays eager": fromRoundRobinTo(roundrobin.Assignor{}),
}

func fromRoundRobinTo(last strategy.Assignor) []deployStep {
	return []deployStep{
		{strategies: onlyRange, assignors: []strategy.Assignor{roundrobin.Assignor{}}, protocol: "roundrobin"},
		{
			strategies: onlyRange, protocol: "cooperative-roundrobin",
			assignors: []strategy.Assignor{strategy.Cooperative(roundrobin.Assignor{}), roundrobin.Assignor{}},
		},
		{
			strategies: onlyCooperative, assignors: []strategy.Assignor{last},
			protocol: "cooperative-roundrobin", cooperative: true,
		},
	}
}

// deployPartitions can be shared equally by two, three and four members.
const deployPartitions = 12

// A rollout replaces the members of a group, which resume from one ledger.
type rollout struct {
	*rig
	ledger   *ledger
	write    func() // adds records to the topic
	pods     []*app
	started  int
	lastJoin atomic.Pointer[kmsg.JoinGroupResponse] // the last that has succeeded
}

func (o *rollout) startPod(step deployStep) {
	s := through(step.apply(o.ledger.resume(o.rig, byOffset)), func(x *faultnet.Exchange) {
		if x.Request.Key() != kmsg.JoinGroup.Int16() {
			return
		}
		if join := x.Forward().(*kmsg.JoinGroupResponse); join.ErrorCode == 0 && join.LeaderID != "" {
			o.lastJoin.Store(join)
		}
	})

	o.started++
	o.write()
	o.pods = append(o.pods, o.start(fmt.Sprint("pod", o.started), s))
	o.awaitEqualShares(o.pods...)
}

func (o *rollout) stopPod(pod *app) {
	o.write()
	pod.stop()
	o.pods = slices.DeleteFunc(o.pods, func(a *app) bool { return a == pod })
	if len(o.pods) > 0 {
		o.awaitEqualShares(o.pods...)
	}

	pod.expectNoErrors()
	if strings.Contains(pod.steps(), "lost") {
		o.Errorf("%s: got %q, want no OnLost", pod.Name, pod.Noted())
	}
}

// deploy starts each new pod before it stops an old one. The leader stops last,
// so that it moves partitions between old and new pods. On the way back, the
// other release leads the same mix.
func (o *rollout) deploy(step deployStep) {
	isLeader := func(a *app) bool { return strings.HasPrefix(o.lastJoin.Load().LeaderID, a.Name+"-") }
	old := slices.Clone(o.pods)
	leader := slices.IndexFunc(old, isLeader)
	old[leader], old[len(old)-1] = old[len(old)-1], old[leader]

	for _, pod := range old {
		o.startPod(step)
		o.stopPod(pod)
	}

	if got := *o.lastJoin.Load().Protocol; got != step.protocol {
		o.Errorf("the group's protocol = %q, want %q", got, step.protocol)
	}
	// The first of the new pods has lived through five rebalances.
	if got := strings.Count(o.pods[0].steps(), "setup") == 1; got != step.cooperative {
		o.Errorf("%s: got %q, want a single session: %v", o.pods[0].Name, o.pods[0].steps(), step.cooperative)
	}
}

// deployThereAndBack returns a group of three members that runs the first
// release again.
func (r *rig) deployThereAndBack(steps []deployStep, write func()) *rollout {
	o := &rollout{rig: r, ledger: newLedger(), write: write}
	for range 3 {
		o.startPod(steps[0])
	}
	for _, step := range steps[1:] {
		o.deploy(step)
	}
	for _, step := range slices.Backward(steps[:len(steps)-1]) {
		o.deploy(step)
	}
	return o
}

func TestRollingDeploysFromEagerToCooperativeAndBack(t *testing.T) {
	for name, steps := range waysToCooperative {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, deployPartitions, 0)
			var written int64
			o := r.deployThereAndBack(steps, func() {
				written++
				for p := range int32(r.partitions) {
					embeddedtest.Produce(t, r.cluster, r.name, p, 1)
				}
			})

			embeddedtest.Eventually(t, "every record is handled", func() bool {
				r.mu.Lock()
				defer r.mu.Unlock()
				return len(r.handled) == int(written)*r.partitions
			})
			for _, pod := range o.pods {
				pod.stop()
			}

			for record, times := range r.handled {
				if times != 1 {
					t.Errorf("record %s was handled %d times, want once", record, times)
				}
			}
			for p := range int32(r.partitions) {
				if got := o.ledger.load(r.at(p), 0); got != written {
					t.Errorf("the saved count of partition %d = %d, want %d", p, got, written)
				}
			}
		})
	}
}

// Without the release in between, old and new members have no strategy in
// common.
func TestDeployCannotSkipTheMiddleRelease(t *testing.T) {
	for _, name := range []string{"no assignors", "an eager assignor"} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			steps := waysToCooperative[name]
			r.settle(r.start("old", steps[0].apply(setup{})))

			err := r.start("new", steps[2].apply(setup{once: true})).Result()

			if !errors.Is(err, sarama.ErrInconsistentGroupProtocol) {
				t.Errorf("Consume() = %v, want %v", err, sarama.ErrInconsistentGroupProtocol)
			}
		})
	}
}
