package saramawrap_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var cooperativeSticky = strategy.Cooperative(sticky.Assignor{})

// withAndWithoutHook runs a test for both kinds of library.
func withAndWithoutHook(t *testing.T, test func(t *testing.T, hooked bool)) {
	t.Parallel()
	t.Run("with Wrap", func(t *testing.T) { test(t, true) })
	t.Run("without Wrap", func(t *testing.T) { test(t, false) })
}

func TestAttachRefusesBadArguments(t *testing.T) {
	options := with(sticky.Assignor{}).Options
	addrs := []string{"127.0.0.1:1"} // Attach does not connect
	taken := sarama.NewConfig()
	first, err := options.Attach(addrs, "billing", taken)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()

	tests := map[string]struct {
		addrs  []string
		group  string
		config *sarama.Config
		want   string
	}{
		"no config":    {addrs: addrs, group: "billing", want: "config is nil"},
		"no group":     {addrs: addrs, config: sarama.NewConfig(), want: "group id is empty"},
		"no addresses": {group: "billing", config: sarama.NewConfig(), want: "at least one broker"},
		"twice":        {addrs: addrs, group: "shipping", config: taken, want: "already passed to Attach"},
	}
	for name, test := range tests {
		_, err := options.Attach(test.addrs, test.group, test.config)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: Attach() = %v, want an error with %q", name, err, test.want)
		}
	}
}

// Sarama refuses a cooperative group below version 2.4.
func TestAttachedAssignorKeepsTheGroupEager(t *testing.T) {
	r := newRig(t, 2, 1)
	s := attached(with(cooperativeSticky))
	s.adjust = func(c *sarama.Config) {
		c.Version = sarama.V2_1_0_0
		c.Consumer.Group.Rebalance.Strategy = sarama.NewBalanceStrategyRange()
	}
	a := r.start("a", s)
	r.settle(a)

	r.settle(a, r.start("b", s))

	a.expectSteps("assign setup cleanup revoke assign setup")
	described, err := embeddedtest.Admin(t, r.cluster).DescribeConsumerGroups([]string{r.name})
	r.must(err)
	if got := described[0].Protocol; got != "cooperative-sticky" {
		t.Errorf("the group's protocol = %q, want the assignor's", got)
	}
}

func TestAttachedStateMissesNoRecord(t *testing.T) {
	r := newRig(t, 6, 1)
	counts := newLedger()
	s := counts.member(r) // its members share the callbacks
	l := r.newLibrary(s, true)

	var apps []*app
	for step, joins := range []bool{true, true, true, false, true, false, false} {
		if joins {
			apps = append(apps, l.start(fmt.Sprint("m", step), s))
		} else {
			apps[0].stop()
			apps = apps[1:]
		}
		for p := range int32(r.partitions) {
			embeddedtest.Produce(t, r.cluster, r.name, p, 1)
		}
		r.settle(apps...)
		embeddedtest.Eventually(t, "every record is handled", func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return len(r.handled) == r.partitions*(step+2)
		})
	}
	apps[0].stop()

	for p := range int32(r.partitions) {
		if got := counts.load(r.at(p), 0); got != 8 {
			t.Errorf("the saved count of partition %d = %d, want 8", p, got)
		}
	}
}

// One member's OnAssign must not use up the time of another's callbacks.
func TestMembersOfAnAttachmentDoNotWaitForEachOther(t *testing.T) {
	r := newRig(t, 3, 0)
	blocked := r.newGate()
	var s setup
	s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		if strings.HasPrefix(a.Member, "slow") {
			blocked.pass()
		}
		return nil
	}}
	l := r.newLibrary(s, true)
	leader := l.start("leader", s)
	r.settle(leader)
	fast := l.start("fast", s)
	r.settle(leader, fast)

	slow := l.start("slow", s)
	<-blocked.reached
	fast.failures <- errStore

	fast.Wait("a third session", func() bool { return len(fast.Log) == 5 })
	blocked.open()
	r.settle(leader, fast, slow)
}

func TestAttachedOnAssignFails(t *testing.T) {
	s := attached(setup{once: true})
	s.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error { return errStore }}

	a := newRig(t, 1, 1).start("a", s)

	if err := a.Result(); !errors.Is(err, errStore) {
		t.Errorf("Consume() = %v, want the error of OnAssign", err)
	}
	a.expectSteps("assign revoke")
}

// expectOnlyLosses fails if a member has gained a partition.
func (r *rig) expectOnlyLosses(before, after assignment) {
	r.Helper()
	for member, had := range before {
		if slices.ContainsFunc(after[member], func(p int32) bool { return !slices.Contains(had, p) }) {
			r.Errorf("%s went from %v to %v, want it to gain nothing", member, had, after[member])
		}
	}
}

// The library's members join in another order than their ids have.
func TestMembersWithTheSameTopicsKeepTheirPartitions(t *testing.T) {
	for _, assignor := range []strategy.Assignor{sticky.Assignor{}, cooperativeSticky, renamed{cooperativeSticky}} {
		t.Run(assignor.Name(), func(t *testing.T) {
			r := newRig(t, 60, 0)
			apps := []*app{r.start("z", with(assignor))} // another process leads
			r.settle(apps...)
			l := r.newLibrary(with(assignor), true)
			for _, name := range []string{"x", "y", "w"} {
				apps = append(apps, l.start(name, setup{}))
				r.settle(apps...)
			}
			before, _ := r.settle(apps...)

			for _, name := range []string{"b", "a"} {
				if name == "b" {
					apps = append(apps, l.start(name, setup{}))
				} else {
					apps = append(apps, r.start(name, with(assignor)))
				}
				after, _ := r.settle(apps...)
				r.expectOnlyLosses(before, after)
				before = after
			}
		})
	}
}

// Without member ids, the leader may swap the partitions of the two.
func TestUnwrappedMembersWithTheSameTopicsKeepThemInTheProcess(t *testing.T) {
	r := newRig(t, 12, 0)
	leader := r.start("z", with(cooperativeSticky))
	r.settle(leader)
	l := r.newLibrary(with(cooperativeSticky), false)
	x, y := l.start("x", setup{}), l.start("y", setup{})
	before, _ := r.settle(leader, x, y)

	after, _ := r.settle(leader, x, y, r.start("a", with(cooperativeSticky)))

	byProcess := func(a assignment) assignment { return assignment{"z": a["z"], "xy": append(a["x"], a["y"]...)} }
	r.expectOnlyLosses(byProcess(before), byProcess(after))
}

func TestMembersWithOtherTopicsKeepTheirPartitions(t *testing.T) {
	withAndWithoutHook(t, func(t *testing.T, hooked bool) {
		r := newRig(t, 12, 0)
		r.must(r.cluster.Fake().CreateTopic("other", 12, nil))
		other := &rig{T: t, name: "other", partitions: 12}

		var orders, others []*app
		var before [2]assignment
		for _, name := range []string{"d", "c", "b", "a"} {
			l := r.newLibrary(with(sticky.Assignor{}), hooked)
			orders = append(orders, l.start(name, setup{}))
			r.settle(orders...)
			others = append(others, l.start(name+"2", setup{topic: "other"}))

			var after [2]assignment
			after[1], _ = other.settle(others...)
			after[0], _ = r.settle(orders...)
			r.expectOnlyLosses(before[0], after[0])
			r.expectOnlyLosses(before[1], after[1])
			before = after
		}
	})
}

// failTimes makes a member's session fail, and waits for each next one.
func (r *rig) failTimes(n int, failing *app, all ...*app) {
	r.Helper()
	for range n {
		session := failing.session.Load()
		failing.failures <- errStore
		<-(*session).Context().Done()
		r.settle(all...)
	}
}

func TestFailingFollowerOfALibraryRebalancesNothing(t *testing.T) {
	withAndWithoutHook(t, func(t *testing.T, hooked bool) {
		r := newRig(t, 6, 0)
		first, second := r.newLibrary(with(cooperativeSticky), hooked), r.newLibrary(with(cooperativeSticky), hooked)
		apps := []*app{first.start("leader", setup{})}
		r.settle(apps...)
		apps = append(apps, first.start("beside", setup{}))
		r.settle(apps...)
		apps = append(apps, second.start("apart", setup{}))
		_, before := r.settle(apps...)

		r.failTimes(3, apps[1], apps...)
		r.failTimes(3, apps[2], apps...)

		if _, after := r.settle(apps...); after != before {
			t.Errorf("the generation = %d, want %d", after, before)
		}
	})
}

// The newcomer's join repeats the data of its process, as the group is stable.
func TestFailingNewcomerRebalancesAtMostOnce(t *testing.T) {
	withAndWithoutHook(t, func(t *testing.T, hooked bool) {
		r := newRig(t, 6, 0)
		leader := r.start("leader", with(cooperativeSticky))
		r.settle(leader)
		l := r.newLibrary(with(cooperativeSticky), hooked)
		old := l.start("old", setup{})
		r.settle(leader, old)
		newcomer := l.start("new", setup{})
		_, before := r.settle(leader, old, newcomer)

		for range 3 {
			r.failTimes(1, newcomer, leader, old, newcomer)
			r.failTimes(1, old, leader, old, newcomer)
		}

		if _, after := r.settle(leader, old, newcomer); after > before+1 {
			t.Errorf("the generation = %d, want at most %d", after, before+1)
		}
	})
}

// A claimer records what the members claim to own.
type claimer struct {
	sticky.Assignor
	claimed *atomic.Int32
}

func (claimer) Name() string { return "claimer" }

func (c claimer) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	n := 0
	for _, m := range g.Members {
		for _, owned := range m.Owned {
			n += len(owned.Partitions)
		}
	}
	c.claimed.Store(int32(n))
	return c.Assignor.Assign(ctx, g)
}

func TestFailingLeaderOfALibraryNamesItsLatestPartitions(t *testing.T) {
	withAndWithoutHook(t, func(t *testing.T, hooked bool) {
		r := newRig(t, 6, 0)
		c := claimer{claimed: new(atomic.Int32)}
		leader := r.newLibrary(with(c), hooked).start("leader", setup{})
		r.settle(leader)

		r.failTimes(1, leader, leader)

		if got := c.claimed.Load(); got != 6 {
			t.Errorf("the leader claims %d partitions, want 6", got)
		}
	})
}

func TestAttachedBridgeTakesAGroupToAnAssignorAndBack(t *testing.T) {
	r := newRig(t, 4, 0)
	r.attached = true
	r.inAndOut(sarama.NewBalanceStrategySticky)
}

func TestAttachedStaticRestarts(t *testing.T) {
	r := newRig(t, 2, 0)
	p := r.newPolicy(goldFirst)
	member := func(id, tier string) *app { return r.start(id, attached(static(p.member(tier), id))) }
	a := member("a", "gold")
	a.waitFor("setup")
	b := member("b", "silver")
	_, generation := r.settle(a, b)

	b.stop()
	b = member("b", "silver")
	if _, got := r.settle(a, b); got != generation {
		t.Errorf("the generation after a follower's restart = %d, want %d", got, generation)
	}
	b.expectSteps("assign setup")

	// The restarted leader must watch the policy.
	a.stop()
	a = member("a", "gold")
	r.await(assignment{"a": {0}, "b": {1}}, a, b)
	p.write(silverFirst)
	r.await(assignment{"a": {1}, "b": {0}}, a, b)
	a.expectNoErrors()
}

// The handler waits only for its messages, and none come. The leader's sibling
// has failed, which must not end the watch.
func TestEditEndsAWrappedSession(t *testing.T) {
	for name, configure := range map[string]func(setup) setup{
		"eager": func(s setup) setup { return s }, "cooperative": cooperatively,
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 3, 0)
			p := r.newPolicy(`(partition.number < 2) == (member.labels.tier == "gold")`)
			l := r.newLibrary(configure(p.member("gold")), true)
			a := l.start("a", setup{})
			a.waitFor("setup")
			sibling, b := l.start("a2", setup{}), r.start("b", configure(p.member("silver")))
			r.awaitEqualShares(a, sibling, b)
			r.failTimes(3, sibling, a, sibling, b)
			session := *a.session.Load()

			p.write(`(partition.number > 0) == (member.labels.tier == "gold")`)

			embeddedtest.Eventually(t, "the edit applies", func() bool {
				got, _ := r.assignmentOf([]*app{a, sibling, b})
				return slices.Equal(got["b"], []int32{0})
			})
			if cause := context.Cause(session.Context()); !errors.Is(cause, sarama.ErrRebalanceInProgress) {
				t.Errorf("the session ended with %v, want a rebalance", cause)
			}
			a.expectNoErrors()
		})
	}
}

func TestEditWithoutWrapIsLoggedAndWaits(t *testing.T) {
	r := newRig(t, 2, 0)
	p := r.newPolicy(goldFirst)
	l := r.newLibrary(p.member("gold"), false)
	a := l.start("a", setup{})
	a.waitFor("setup")
	b := r.start("b", p.member("silver"))
	r.settle(a, b)

	p.write(silverFirst)

	l.awaitLog("applies at the next rebalance")
	l.awaitLog("not wrapped")
	b.stop()
	r.await(assignment{"a": {1}, "b": {0}}, a, r.start("b", p.member("silver")))
}

func TestAttachedLeaderWithoutPartitionsAppliesAnEdit(t *testing.T) {
	r := newRig(t, 2, 0)
	p := r.newPolicy(`member.labels.tier == "silver"`)
	a := r.newLibrary(p.member("gold"), true).start("a", setup{})
	a.waitFor("setup")
	b := r.start("b", p.member("silver"))
	r.settle(a, b)

	p.write(silverFirst)

	r.await(assignment{"a": {1}, "b": {0}}, a, b)
	a.expectNoErrors()
}

func (l *library) awaitLog(text string) {
	l.Helper()
	embeddedtest.Eventually(l, "the log says: "+text, func() bool { return l.logs.Count(text) > 0 })
}

func shortTimeouts(c *sarama.Config) {
	c.Consumer.Group.Session.Timeout = time.Second
	c.Consumer.Group.Rebalance.Timeout = time.Second
}

func TestReplacedStrategiesAreReported(t *testing.T) {
	withAndWithoutHook(t, func(t *testing.T, hooked bool) {
		r := newRig(t, 1, 0)
		s := with(sticky.Assignor{})
		if !hooked { // a wrapped handler shows it at once
			s.adjust = shortTimeouts
		}
		l := r.newLibrary(s, hooked)

		l.config.Consumer.Group.Rebalance.Strategy = sarama.NewBalanceStrategyRange()
		l.start("a", setup{})

		l.awaitLog(`level=ERROR msg="the assignors are unused, because the library has not joined the group with them"`)
	})
}

func TestCallbacksWithoutAHandlerAreReported(t *testing.T) {
	tests := map[string]struct {
		setup   setup
		dropped bool // the program calls Wrap, but the library does not use the result
	}{
		"at the first join":  {setup: with(sticky.Assignor{})},
		"without assignors":  {setup: setup{adjust: shortTimeouts}},
		"a dropped wrapping": {setup: setup{adjust: shortTimeouts}, dropped: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.setup.Callbacks = callbacks.Funcs{}
			l := newRig(t, 1, 0).newLibrary(test.setup, false)
			if test.dropped {
				l.attachment.Wrap(printer{})
			}

			l.start("a", setup{})

			l.awaitLog(`level=ERROR msg="the callbacks are unused, ` +
				`because the library has not called a handler from Wrap"`)
		})
	}
}

func TestUsedAttachmentReportsNothing(t *testing.T) {
	r := newRig(t, 1, 1)
	s := with(sticky.Assignor{})
	s.Callbacks = callbacks.Funcs{}
	l := r.newLibrary(s, true)

	a := l.start("a", setup{})
	a.WaitRecords(1)
	a.stop()

	if l.logs.Count("level=ERROR")+l.logs.Count("level=WARN") > 0 {
		t.Errorf("got this log, want no errors or warnings:\n%s", &l.logs)
	}
}

func TestAttachmentThatIsClosedFirstStillRevokes(t *testing.T) {
	r := newRig(t, 1, 0)
	a := r.start("a", attached(setup{}))
	r.settle(a)

	r.must(a.group.(*libraryGroup).after())
	a.stop()

	a.expectSteps("assign setup cleanup revoke")
}

// The session has ended before the shutdown begins.
func TestCloseOfAnAttachmentEndsTheWaitForACoordinator(t *testing.T) {
	r := newRig(t, 1, 0)
	a := r.start("a", adjusted(attached(setup{}), func(c *sarama.Config) { c.Metadata.Retry.Backoff = 0 }))
	r.settle(a)
	r.cluster.Close()
	embeddedtest.Eventually(t, "the member waits", func() bool { return a.logs.Count("failed; retrying") > 0 })

	r.must(a.group.(*libraryGroup).after())

	a.waitFor("lost")
}
