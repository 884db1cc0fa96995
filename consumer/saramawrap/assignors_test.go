package saramawrap_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func with(a strategy.Assignor) setup {
	var s setup
	s.Assignors = []strategy.Assignor{a}
	return s
}

// A renamed assignor is cooperative, but its name does not say so.
type renamed struct{ strategy.Assignor }

func (renamed) Name() string                { return "custom" }
func (renamed) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

// Each change takes one rebalance, ends every session, and moves the minimum.
func TestEagerAndSticky(t *testing.T) {
	cooperative := strategy.Cooperative(sticky.Assignor{})
	for _, assignor := range []strategy.Assignor{sticky.Assignor{}, cooperative, renamed{cooperative}} {
		t.Run(assignor.Name(), func(t *testing.T) {
			r := newRig(t, 12, 0)
			apps := []*app{r.start("d", with(assignor))}
			before, generation := r.settle(apps...)

			for _, name := range []string{"c", "b", "a"} { // each sorts first, which would shift a fresh assignment
				apps = append(apps, r.start(name, with(assignor)))
				after, next := r.settle(apps...)
				if next != generation+1 || len(after[name]) != 12/len(apps) {
					t.Fatalf("got %v in generation %d, want equal shares in %d", after, next, generation+1)
				}
				for member, had := range before {
					if slices.ContainsFunc(after[member], func(p int32) bool { return !slices.Contains(had, p) }) {
						t.Errorf("%s went from %v to %v, want it to gain nothing", member, had, after[member])
					}
				}
				before, generation = after, next
			}
			apps[2].expectSteps("assign setup cleanup revoke assign setup")
		})
	}
}

// With Sarama's default strategy, a failing follower disturbs no other member.
func TestFailingFollowerRebalancesNothing(t *testing.T) {
	r := newRig(t, 2, 1)
	assignor := strategy.Cooperative(sticky.Assignor{})
	a := r.start("a", with(assignor))
	r.settle(a)

	var calls atomic.Int32
	failing := with(assignor)
	failing.setup = func(sarama.ConsumerGroupSession) error {
		if calls.Add(1) <= 2 {
			return errStore
		}
		return nil
	}
	failing.claim = func() error {
		if calls.Add(1) <= 6 {
			return errStore
		}
		return nil
	}
	b := r.start("b", failing)
	embeddedtest.Eventually(t, "the follower recovers", func() bool { return calls.Load() == 8 })

	if _, generation := r.settle(a, b); generation != 2 {
		t.Errorf("the generation = %d, want 2", generation)
	}
}

// Some services give each call of Consume a timeout.
func TestCancelledFollowerRebalancesNothing(t *testing.T) {
	r := newRig(t, 2, 0)
	assignor := strategy.Cooperative(sticky.Assignor{})
	a := r.start("a", with(assignor))
	r.settle(a)
	b := r.start("b", with(assignor))
	_, before := r.settle(a, b)

	// The caller's cause says nothing about this member.
	for _, cause := range []error{nil, context.DeadlineExceeded, sarama.ErrUnknownMemberId} {
		b.interrupt(cause)
		r.settle(a, b)
	}

	if _, after := r.settle(a, b); after != before {
		t.Errorf("the generation = %d, want %d", after, before)
	}
	b.expectSteps(strings.Repeat("assign setup cleanup revoke ", 3) + "assign setup")
}

// Followers that are between sessions do not hear of a rebalance. Their joins
// must still name their latest partitions.
func TestStickyAfterFollowersFail(t *testing.T) {
	r := newRig(t, 18, 0)
	assignor := strategy.Cooperative(sticky.Assignor{})
	apps := []*app{r.start("leader", with(assignor))}
	r.settle(apps...)

	var failed atomic.Bool
	rejoining := r.newGate()
	for _, name := range []string{"c", "b", "a"} {
		s := with(assignor)
		s.consume = func() {
			if failed.Load() {
				rejoining.pass()
			}
		}
		apps = append(apps, r.start(name, s))
		r.settle(apps...)
	}
	before, _ := r.settle(apps...)

	failed.Store(true)
	followers := apps[1:]
	for _, a := range followers {
		a.failures <- errStore
		a.Wait("OnRevoke", func() bool { return a.Count() == 0 })
	}
	apps[0].stop()
	rejoining.open()

	after, _ := r.settle(followers...)
	for member, has := range after {
		if slices.ContainsFunc(before[member], func(p int32) bool { return !slices.Contains(has, p) }) {
			t.Errorf("%s went from %v to %v, want it to lose nothing", member, before[member], has)
		}
	}
}

// An assignor that notes what the wrapper tells it.
type witness struct {
	sticky.Assignor
	members  chan strategy.Member
	received chan strategy.Received
}

func (witness) Name() string                       { return "witness" }
func (w witness) OnAssignment(r strategy.Received) { w.received <- r }

func (w witness) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	w.members <- g.Members[0]
	return w.Assignor.Assign(ctx, g)
}

func TestAssignorKnowsTheMember(t *testing.T) {
	r := newRig(t, 1, 0)
	w := witness{members: make(chan strategy.Member, 1), received: make(chan strategy.Received, 1)}
	s := with(w)
	s.adjust = func(c *sarama.Config) { c.RackID = "eu-1a" }
	a := r.start("a", s)
	_, generation := r.settle(a)

	member, received := <-w.members, <-w.received
	if member.Rack != "eu-1a" {
		t.Errorf("Rack = %q, want Sarama's RackID", member.Rack)
	}
	if received.Group != r.name || received.Member != member.ID || received.Generation != generation {
		t.Errorf("OnAssignment got %+v, want member %s of %s in generation %d", received, member.ID, r.name, generation)
	}
}

// roll replaces each member, and waits for the group after each step.
func (r *rig) roll(apps []*app, s setup) {
	r.Helper()
	for i, old := range apps {
		old.stop()
		r.settle(slices.Delete(slices.Clone(apps), i, i+1)...)
		old.expectNoErrors()

		apps[i] = r.start(old.Name, s)
		r.settle(apps...)
	}
}

// A greeter sends user data with its assignments, which Sarama would pass on to
// its own strategies.
type greeter struct{ strategy.Assignor }

func (greeter) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (g greeter) Assign(ctx context.Context, group *strategy.Group) (strategy.Assignment, error) {
	a, err := g.Assignor.Assign(ctx, group)
	a.UserData = map[string][]byte{}
	for _, m := range group.Members {
		a.UserData[m.ID] = []byte("hello")
	}
	return a, err
}

// inAndOut takes a group from plain Sarama to an assignor and back.
func (r *rig) inAndOut(newStrategy func() sarama.BalanceStrategy) {
	plain := setup{open: sarama.NewConsumerGroup, adjust: func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{newStrategy()}
	}}
	final := with(greeter{strategy.Choose("first", func(c strategy.Choice) *strategy.Member { return c.Members[0] })})
	final.adjust = plain.adjust
	bridge := final
	bridge.Bridge = true

	apps := []*app{r.start("a", plain), r.start("b", plain)}
	r.settle(apps...)
	for i, s := range []setup{bridge, final, bridge, plain} {
		r.roll(apps, s)
		claims, _ := r.settle(apps...)
		if byAssignor := len(claims["b"]) == 0; byAssignor != (s.open == nil) {
			r.Errorf("after deploy %d: got %v, want the assignor's result: %v", i+1, claims, s.open == nil)
		}
	}
}

func TestBridgeTakesAGroupToAnAssignorAndBack(t *testing.T) {
	for name, newStrategy := range map[string]func() sarama.BalanceStrategy{
		"range": sarama.NewBalanceStrategyRange, "sticky": sarama.NewBalanceStrategySticky,
	} {
		t.Run(name, func(t *testing.T) { newRig(t, 4, 0).inAndOut(newStrategy) })
	}
}

// Bridge offers only Sarama's strategies.
func TestChangingTheAssignorOfALiveGroup(t *testing.T) {
	old := renamed{cooperativeSticky}
	sameWire, err := rules.Parse("policy.yaml", []byte("name: other\nwire: custom"))
	if err != nil {
		t.Fatal(err)
	}
	tests := map[string]struct {
		assignors []strategy.Assignor
		bridge    bool
		rejected  bool
	}{
		"Bridge":         {assignors: []strategy.Assignor{cooperativeSticky}, bridge: true, rejected: true},
		"both assignors": {assignors: []strategy.Assignor{cooperativeSticky, old}},
		"the same wire":  {assignors: []strategy.Assignor{sameWire}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			a := r.start("a", with(old))
			r.settle(a)
			s := setup{once: test.rejected}
			s.Assignors = test.assignors
			s.Bridge = test.bridge

			b := r.start("b", s)

			if !test.rejected {
				r.awaitEqualShares(a, b)
				return
			}
			err := b.Result()
			if !errors.Is(err, sarama.ErrInconsistentGroupProtocol) || !strings.Contains(err.Error(), "Bridge") {
				t.Errorf("Consume() = %v, want ErrInconsistentGroupProtocol and the fix", err)
			}
		})
	}
}

// The assignor's name is "sticky".
func TestOnlyBridgeOffersTheConfiguredStrategies(t *testing.T) {
	tests := map[string]struct {
		bridge     bool
		configured sarama.BalanceStrategy
		want       []string
	}{
		"no bridge": {configured: sarama.NewBalanceStrategyRange(), want: []string{"sticky"}},
		"bridge": {
			bridge: true, configured: sarama.NewBalanceStrategyRange(), want: []string{"sticky", "range"},
		},
		"the same name": {bridge: true, configured: sarama.NewBalanceStrategySticky(), want: []string{"sticky"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 0)
			s := with(sticky.Assignor{})
			s.Bridge = test.bridge
			s.adjust = func(c *sarama.Config) {
				c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{test.configured}
			}
			var join atomic.Pointer[kmsg.JoinGroupRequest]
			s = through(s, func(x *faultnet.Exchange) {
				if request, ok := x.Request.(*kmsg.JoinGroupRequest); ok {
					join.Store(request)
				}
			})

			r.settle(r.start("a", s))

			var got []string
			for _, protocol := range join.Load().Protocols {
				got = append(got, protocol.Name)
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("JoinGroup offers %q, want %q", got, test.want)
			}
		})
	}
}

// A policy is a rules file that gives partitions to members by their tier.
type policy struct {
	*rig
	path string
}

func (r *rig) newPolicy(eligible string) policy {
	p := policy{r, filepath.Join(r.TempDir(), "policy.yaml")}
	p.write(eligible)
	return p
}

func (p policy) write(eligible string) {
	p.must(os.WriteFile(p.path+".new", fmt.Appendf(nil, "name: tiers\neligible: '%s'\n", eligible), 0o600))
	p.must(os.Rename(p.path+".new", p.path))
}

// member has an assignor of its own, as each process would.
func (p policy) member(tier string) setup {
	a, err := rules.Open(p.path, nil)
	p.must(err)
	s := with(a)
	s.Labels = map[string]string{"tier": tier}
	return s
}

func static(s setup, id string) setup {
	s.adjust = func(c *sarama.Config) { c.Consumer.Group.InstanceId = id }
	return s
}

const (
	goldFirst   = `(partition.number == 0) == (member.labels.tier == "gold")`
	silverFirst = `(partition.number == 0) == (member.labels.tier == "silver")`
)

func TestEditedPolicyIsAppliedAndATypoRejected(t *testing.T) {
	r := newRig(t, 2, 0)
	p := r.newPolicy(goldFirst)
	a, b := r.start("a", p.member("gold")), r.start("b", p.member("silver"))
	r.await(assignment{"a": {0}, "b": {1}}, a, b)

	session := *a.session.Load()
	p.write(silverFirst)
	r.await(assignment{"a": {1}, "b": {0}}, a, b)
	_, generation := r.settle(a, b)
	if cause := context.Cause(session.Context()); !errors.Is(cause, sarama.ErrRebalanceInProgress) {
		t.Errorf("the session ended with %v, want a rebalance", cause)
	}

	// The follower rejects it too, as it may lead next.
	p.write(`member.labels.tier == "glod"`)
	for _, member := range []*app{a, b} {
		embeddedtest.Eventually(t, "the typo is rejected", func() bool { return member.logs.Count("reject") > 0 })
		member.expectNoErrors()
	}
	if _, got := r.settle(a, b); got != generation {
		t.Errorf("the generation after a typo = %d, want %d", got, generation)
	}
}

// staticRestarts restarts a follower, a follower with new labels, and the
// leader.
func (r *rig) staticRestarts() {
	p := r.newPolicy(`member.labels.tier == "gold" || member.labels.tier == "silver" && partition.number > 0`)
	a := r.start("a", static(p.member("gold"), "a"))
	r.settle(a)
	b := r.start("b", static(p.member("none"), "b"))
	r.await(assignment{"a": {0, 1}, "b": nil}, a, b)
	_, generation := r.settle(a, b)

	b.stop()
	b = r.start("b", static(p.member("none"), "b"))
	if _, got := r.settle(a, b); got != generation {
		r.Errorf("the generation after a follower's restart = %d, want %d", got, generation)
	}
	b.expectSteps("setup")

	b.stop()
	b = r.start("b", static(p.member("silver"), "b"))
	r.await(assignment{"a": {0}, "b": {1}}, a, b)

	a.stop()
	a = r.start("a", static(p.member("gold"), "a"))
	r.await(assignment{"a": {0}, "b": {1}}, a, b)
	p.write(silverFirst)
	r.await(assignment{"a": {1}, "b": {0}}, a, b)
	a.expectNoErrors()
	b.expectNoErrors()
}

func TestStaticRestarts(t *testing.T) { newRig(t, 2, 0).staticRestarts() }
