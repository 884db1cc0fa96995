package strategytest

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A mistake is a faulty assignor, with a twin that follows the advice it gets.
type mistake struct {
	name    string
	make    variant
	options Options
	// follow changes the options, for advice that is about them.
	follow func(o *Options)

	rule      string
	note      bool   // the rule passes, with a note
	says, fix string // parts of the message
}

var (
	patient    = Options{Patience: time.Minute}
	ineligible = Options{Ineligible: true}
)

// same is a variant without a twin, for advice that is about the options.
func same(newAssignor func() strategy.Assignor) variant { return either(newAssignor, newAssignor) }

var mistakes = []mistake{{
	name: "has no name", make: instead(always(named{})),
	rule: "name", says: "empty", fix: ruleNamed("name").fix,
}, {
	name: "has another name each time",
	make: instead(func() strategy.Assignor { return named{strconv.FormatUint(rand.Uint64(), 10)} }),
	rule: "name", says: "the name is", fix: ruleNamed("name").fix,
}, {
	name: "cannot be made", make: instead(always(nil)),
	rule: "name", says: "nil", fix: fixNew,
}, {
	name: "panics on an empty group",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) error {
		if bug || len(g.Members) > 0 {
			_ = g.Members[0]
		}
		return nil
	}),
	rule: "answers", says: `group "nothing at all": Assign panics: `, fix: fixAnswers,
}, {
	name: "panics on a negative claim",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) error {
		for _, m := range g.Members {
			for _, tp := range m.Owned {
				if bug && len(tp.Partitions) > 0 {
					_ = make([]bool, 1)[min(slices.Min(tp.Partitions), 0)]
				}
			}
		}
		return nil
	}),
	rule: "answers", says: "Assign panics: runtime error: index out of range [-", fix: fixAnswers,
}, {
	name: "returns an error for odd members",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) error {
		if bug && slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return len(m.Topics) == 0 }) {
			return errStrange
		}
		return nil
	}),
	rule: "answers", says: "returns the error: strange", fix: fixAnswers,
}, {
	name: "a function picks beyond the members",
	make: function(func(c strategy.Choice, bug bool) *strategy.Member {
		if bug {
			return c.Members[c.Partition]
		}
		return modulo(c)
	}),
	rule: "answers", says: "the function failed at mistakes_test.go", fix: functionFixes["answers"],
}, {
	name: "the constraints panic on an empty group",
	make: func(bug bool) strategy.Assignor {
		return strategy.ChooseWithin("f", strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
			if bug {
				_ = t.Group.Members[0]
			}
			return strategy.Constraints{}
		}), modulo)
	},
	rule: "answers", says: "the constraints panic", fix: fixConstraints,
}, {
	name: "hangs", make: instead(always(assignorFunc(hangs))),
	rule: "answers", says: "does not return", fix: fixSlowAssign,
}, {
	name: "is slower than the patience", make: same(always(working(ifLarge(6 * time.Second))(false))),
	follow: func(o *Options) { o.Patience = time.Minute },
	rule:   "answers", says: "does not return within 5s", fix: fixPatience,
}, {
	name: "a function is slow",
	make: function(func(c strategy.Choice, bug bool) *strategy.Member {
		if bug {
			time.Sleep(time.Second)
		}
		return modulo(c)
	}),
	rule: "answers", says: "does not return", fix: fixSlowFunction,
}, {
	name: "misspells a label", options: Options{Like: tiers},
	make: either(always(reading{assignorFunc(good), "teir"}), always(reading{assignorFunc(good), "tier"})),
	rule: "answers", says: `the label "teir"`, fix: fixLabel,
}, {
	name: "reads a label that only its own groups have", make: same(always(reading{assignorFunc(good), "plan"})),
	follow: func(o *Options) {
		o.Like = tiers.Clone()
		o.Like.Members[0].Labels["plan"] = "trial"
	},
	rule: "answers", note: true, says: `the label "plan"`, fix: "give it to one in Options.Like",
}, {
	name: "is tested on a group without members", make: same(always(assignorFunc(good))),
	options: Options{Like: &strategy.Group{Topics: tiers.Topics}},
	follow:  func(o *Options) { o.Like = tiers },
	rule:    "answers", says: "checks nothing", fix: fixLikeUnused,
}, {
	name: "drops a partition",
	make: after(func(g *strategy.Group, a *strategy.Assignment) {
		if id, list := some(g, a); id != "" && len(list[0].Partitions) > 1 {
			list[0].Partitions = list[0].Partitions[1:]
		}
	}),
	rule: "valid", says: "has no owner", fix: violationFixes[strategy.RuleComplete],
}, {
	name: "assigns twice",
	make: after(func(g *strategy.Group, a *strategy.Assignment) {
		if id, list := some(g, a); id != "" {
			list[0].Partitions = append(list[0].Partitions, slices.Max(list[0].Partitions))
		}
	}),
	rule: "valid", says: "is already assigned to", fix: violationFixes[strategy.RuleOnce],
}, {
	name: "assigns to a member that is not there",
	make: after(addStranger),
	rule: "valid", says: "not in the group", fix: violationFixes[strategy.RuleMember],
}, {
	name: "forgets members without partitions",
	make: after(func(_ *strategy.Group, a *strategy.Assignment) {
		for id, list := range a.Members {
			if len(list) == 0 {
				delete(a.Members, id)
			}
		}
	}),
	rule: "valid", says: "has no entry", fix: violationFixes[strategy.RuleMember],
}, {
	name: "ignores subscriptions", make: instead(always(assignorFunc(ignoringSubscriptions))),
	rule: "valid", says: "does not subscribe", fix: violationFixes[strategy.RuleSubscription],
}, {
	name: "keeps claims on deleted topics",
	make: after(func(g *strategy.Group, a *strategy.Assignment) {
		for _, m := range g.Members {
			if len(m.Owned) > 0 && m.Owned[0].Topic == "gone" {
				a.Members[m.ID] = append(m.Owned[:1:1], a.Members[m.ID]...)
			}
		}
	}),
	rule: "valid", says: "is not a topic of the group", fix: violationFixes[strategy.RuleTopic],
}, {
	name: "assigns a partition that does not exist",
	make: after(func(g *strategy.Group, a *strategy.Assignment) {
		if id, list := some(g, a); id != "" {
			list[0].Partitions = append(list[0].Partitions, 1<<20)
		}
	}),
	rule: "valid", says: "has no partition", fix: violationFixes[strategy.RulePartition],
}, {
	name: "does not sort",
	make: after(func(g *strategy.Group, a *strategy.Assignment) {
		_, list := some(g, a)
		slices.Reverse(list)
	}),
	rule: "valid", says: "is out of order", fix: violationFixes[strategy.RuleOrder],
}, {
	name: "gives a false reason", make: instead(unassigning(strategy.ReasonDraining)),
	rule: "valid", says: "a subscriber that is not draining", fix: violationFixes[strategy.RuleReason],
}, {
	name: "withholds although it is eager", make: instead(unassigning(strategy.ReasonWithheld)),
	rule: "valid", says: "no further round", fix: violationFixes[strategy.RuleReason],
}, {
	name: "ignores its own constraints", options: Options{Like: tiers, Ineligible: true},
	make: either(
		always(constrained{assignorFunc(good), goldOnly}),
		always(strategy.ChooseWithin("f", goldOnly, modulo))),
	rule: "valid", says: "is not eligible", fix: violationFixes[strategy.RuleConstraint],
}, {
	name: "drops partitions that its constraints allow", options: ineligible,
	make: func(bug bool) strategy.Assignor { return constrained{byWeight(bug), goldOnly} },
	rule: "reasons", says: `constraints admit member "a"`, fix: fixNeedless,
}, {
	name: "drops partitions by a rule that its constraints lack", options: ineligible,
	make: either(always(constrained{byWeight(true), goldOnly}), always(constrained{byWeight(true), lightOnly})),
	rule: "reasons", says: `constraints admit member "a"`, fix: fixNeedless,
}, {
	name: "stops below its limit", options: Options{Limit: true},
	make: either(
		always(constrained{assignorFunc(capped), atMost(3)}),
		always(constrained{assignorFunc(capped), atMost(2)})),
	rule: "reasons", says: `reason "limit", but`, fix: fixNeedless,
}, {
	name: "a wrapper drops what its function has placed", options: ineligible,
	make: func(bug bool) strategy.Assignor {
		return altering{strategy.ChooseWithin("f", goldOnly, modulo), func(_ *strategy.Table, owner []int32) {
			if bug && len(owner) == 7 {
				owner[6] = strategy.NoOwner
			}
		}}
	},
	rule: "reasons", says: "constraints admit member", fix: fixNeedless,
}, {
	name: "leaves holes without constraints", make: byWeight,
	rule: "reasons", says: `reason "ineligible"`, fix: fixUnexplained,
}, {
	name: "leaves holes that the options allow", options: ineligible,
	make: either(always(byWeight(true)), always(constrained{byWeight(true), lightOnly})),
	rule: "reasons", note: true, says: "no constraint explains it", fix: "state in Constraints",
}, {
	name: "needs Options.Ineligible", make: same(always(constrained{byWeight(true), lightOnly})),
	follow: func(o *Options) { o.Ineligible = true },
	rule:   "reasons", says: "fix: if that is intended", fix: fixIneligible,
}, {
	name: "needs Options.Limit", make: same(always(constrained{assignorFunc(capped), atMost(2)})),
	follow: func(o *Options) { o.Limit = true },
	rule:   "reasons", says: "fix: if that is intended", fix: fixLimit,
}, {
	name: "a function returns the owner of a new partition",
	make: function(func(c strategy.Choice, bug bool) *strategy.Member {
		if bug {
			return c.Owner
		}
		return keepOrModulo(c)
	}),
	rule: "reasons", says: `reason "ineligible"`, fix: fixNil,
}, {
	name: "a function declines on purpose, within constraints",
	make: same(always(strategy.ChooseWithin("f", atMost(1<<20), func(c strategy.Choice) *strategy.Member {
		if c.Partition == 1 {
			return nil
		}
		return modulo(c)
	}))),
	follow: func(o *Options) { o.Ineligible = true },
	rule:   "reasons", says: "t-1", fix: fixIneligible,
}, {
	name: "follows the order of a map", make: instead(func() strategy.Assignor { return &alternating{} }),
	rule: "deterministic", says: "asked again", fix: ruleNamed("deterministic").fix,
}, {
	name: "follows the order of the members",
	make: func(bug bool) strategy.Assignor {
		return assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			if !bug {
				g = g.Canonical()
			}
			return memberOrder(ctx, g)
		})
	},
	rule: "deterministic", says: `in reverse, the assignment differs: t-0 goes to "a", and then goes to "b"`,
	fix: fixOrder,
}, {
	name: "a function counts its calls", make: counting,
	rule: "deterministic", says: "asked again", fix: fixStatelessFunction,
}, {
	name: "cleans claims in place",
	make: changing(func(m *strategy.Member) {
		for _, tp := range m.Owned {
			slices.Sort(tp.Partitions)
		}
	}),
	rule: "input", says: "Assign modified the group, in Group.Members[", fix: ruleNamed("input").fix,
}, {
	name: "sorts the members in place",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) error {
		if !bug {
			g = g.Clone()
		}
		slices.SortFunc(g.Members, func(a, b strategy.Member) int { return b.Compare(&a) })
		return nil
	}),
	rule: "input", says: "Group.Members[0].ID: a became b", fix: ruleNamed("input").fix,
}, {
	name: "writes user data", make: changing(func(m *strategy.Member) { clear(m.UserData) }),
	rule: "input", says: "UserData[0]: 255 became 0", fix: ruleNamed("input").fix,
}, {
	name: "appends to a subscription", make: changing(func(m *strategy.Member) { _ = append(m.Topics, "one more") }),
	rule: "input", says: "in place", fix: ruleNamed("input").fix,
}, {
	name: "a function writes a label",
	make: function(func(c strategy.Choice, bug bool) *strategy.Member {
		if bug && c.Members[0].Labels != nil {
			c.Members[0].Labels["seen"] = "yes"
		}
		return modulo(c)
	}),
	rule: "input", says: "Labels", fix: functionFixes["input"],
}, {
	name: "keeps state", make: instead(func() strategy.Assignor { return &rotating{} }),
	rule: "state", says: "after other groups", fix: ruleNamed("state").fix,
}, {
	name: "returns the same memory again", make: instead(func() strategy.Assignor { return &recycling{} }),
	rule: "state", says: "later calls modified", fix: fixOwnMemory,
}, {
	name: "has one scratch for all calls", make: instead(func() strategy.Assignor { return &scratch{} }),
	rule: "concurrent", says: "during concurrent calls", fix: ruleNamed("concurrent").fix,
}, {
	name: "hangs once the context has ended", make: instead(always(assignorFunc(hangsIfDone))),
	rule: "context", says: "does not return", fix: fixSlowAssign,
}, {
	name: "ignores the context for 11 s", options: patient, make: working(ifLarge(11 * time.Second)),
	rule: "answers", says: "still runs 10s after its context has ended", fix: fixSlowAssign,
}, {
	name: "ignores the context for 11 s in a scale-out", make: working(inScaleOut(11 * time.Second)),
	rule: "scale", says: "still runs 10s after its context has ended", fix: fixSlowAssign,
}, {
	name: "takes 11 s to clean up after the context", options: patient,
	make: before(func(ctx context.Context, _ *strategy.Group, bug bool) error {
		if bug && ctx.Err() != nil {
			time.Sleep(11 * time.Second)
		}
		return nil
	}),
	rule: "context", says: "returns 11s after its context has ended", fix: fixContext,
}, {
	name: "ignores the context for 2 s", make: working(ifLarge(2 * time.Second)),
	rule: "context", note: true, says: "returns 2s after its context has ended", fix: fixContext,
}, {
	name: "ignores the context for 1 s", make: working(ifLarge(time.Second)),
	rule: "context", note: true, says: "returns 1s after its context has ended", fix: fixContext,
}, {
	name: "returns nothing when the context ends",
	make: instead(always(assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		a, _ := good(ctx, g)
		return a, nil
	}))),
	rule: "context", says: "without an error", fix: fixContext,
}, {
	name: "hides why it gives up",
	make: before(func(ctx context.Context, _ *strategy.Group, bug bool) error {
		if bug && ctx.Err() != nil {
			return errors.New("gave up")
		}
		return ctx.Err()
	}),
	rule: "context", says: "gave up", fix: fixContext,
}, {
	name: "claims to be cooperative",
	make: either(always(falselyCooperative{assignorFunc(good)}), always(strategy.Cooperative(assignorFunc(good)))),
	rule: "cooperative", says: "still owned by", fix: violationFixes[strategy.RuleOwned],
}, {
	name: "a wrapper moves a partition after its function",
	make: func(bug bool) strategy.Assignor {
		wrapper := altering{strategy.Choose("f", keepOrModulo), pinFirst}
		if bug {
			return wrapper
		}
		return strategy.Cooperative(wrapper)
	},
	rule: "cooperative", says: "owned: t-0", fix: violationFixes[strategy.RuleOwned],
}, {
	name: "a wrapper rebuilds the result of its function",
	make: func(bug bool) strategy.Assignor {
		wrapper := rebuilding{strategy.Choose("f", fewest)}
		if bug {
			return wrapper
		}
		return strategy.Cooperative(wrapper)
	},
	rule: "valid", says: "has no owner", fix: violationFixes[strategy.RuleComplete],
}, {
	name: "never settles",
	make: either(
		always(strategy.Cooperative(assignorFunc(neverSettling))),
		always(strategy.Cooperative(assignorFunc(good)))),
	rule: "cooperative", says: "not settled in 3 rounds: t-0 is taken from", fix: fixSettle,
}, {
	name: "withholds for ever",
	make: either(
		always(falselyCooperative{assignorFunc(withholdingForever)}),
		always(strategy.Cooperative(assignorFunc(good)))),
	rule: "cooperative", says: "nobody owns it", fix: violationFixes[strategy.RuleReason],
}, {
	name: "a function follows the generation",
	make: function(func(c strategy.Choice, bug bool) *strategy.Member {
		if bug {
			return c.Members[int(c.Group.Generation/2)%len(c.Members)]
		}
		return keepOrModulo(c)
	}),
	rule: "cooperative", says: "not settled", fix: functionFixes["cooperative"],
}, {
	name: "panics on user data", make: instead(always(uncheckedUserData{assignorFunc(good)})),
	rule: "userdata", says: "Assign panics", fix: ruleNamed("userdata").fix,
}, {
	name: "a function panics on user data",
	make: function(func(c strategy.Choice, bug bool) *strategy.Member {
		if data := c.Members[0].UserData; bug && len(data) == 64 {
			_ = data[len(data)+int(data[0])]
		}
		return modulo(c)
	}),
	rule: "userdata", says: "with user data that is not its own", fix: functionFixes["userdata"],
}, {
	name: "sends too much",
	make: either(
		always(largeUserData{assignorFunc(good)}),
		always(sending{assignorFunc(good), func([]string) ([]byte, error) {
			return make([]byte, 64<<10), nil
		}})),
	rule: "userdata", says: "bytes", fix: fixUserDataSize,
}, {
	name: "sorts the topics of a join",
	make: sends(func(topics []string, bug bool) ([]byte, error) {
		if !bug {
			topics = slices.Clone(topics)
		}
		slices.Reverse(topics)
		return nil, nil
	}),
	rule: "userdata", says: "changes the list", fix: fixHookArguments,
}, {
	name: "UserData panics before the first assignment",
	make: sends(func(_ []string, bug bool) ([]byte, error) {
		if bug {
			panic("bug")
		}
		return nil, nil
	}),
	rule: "userdata", says: `": UserData panics: bug`, fix: fixUserDataError,
}, {
	name: "UserData hangs",
	make: sends(func(_ []string, bug bool) ([]byte, error) {
		if bug {
			time.Sleep(hangTime)
		}
		return nil, nil
	}),
	rule: "userdata", says: "UserData does not return", fix: fixHang,
}, {
	name: "UserData fails after every assignment",
	make: learning(func(strategy.Received) ([]byte, error) { return nil, errStrange }),
	rule: "userdata", says: "after an assignment, UserData returns the error: strange", fix: fixUserDataError,
}, {
	name: "UserData fails until the first assignment",
	make: either(
		func() strategy.Assignor { return remembering{&memory{err: errStrange}, learn} },
		func() strategy.Assignor { return remembering{new(memory), learn} }),
	rule: "userdata", note: true, says: "before the first assignment", fix: fixUserDataError,
}, {
	name: "OnAssignment reads the first partition",
	make: learning(func(r strategy.Received) ([]byte, error) { return []byte(r.Partitions[0].Topic), nil }),
	rule: "userdata", says: "OnAssignment panics", fix: fixOnAssignment,
}, {
	name: "OnAssignment reads the first byte",
	make: learning(func(r strategy.Received) ([]byte, error) { return []byte{r.UserData[0]}, nil }),
	rule: "userdata", says: "without user data, as from a fallback, OnAssignment panics", fix: fixForeignData,
}, {
	name: "OnAssignment fails on another version's data",
	make: learning(func(r strategy.Received) ([]byte, error) {
		if len(r.UserData) > 0 && r.UserData[0] != 1 {
			return nil, errStrange
		}
		return learn(r)
	}),
	rule: "userdata", says: `with the foreign user data "\xff", UserData returns the error`, fix: fixForeignData,
}, {
	name: "OnAssignment clears its argument",
	make: learning(func(r strategy.Received) ([]byte, error) {
		clear(r.UserData)
		return nil, nil
	}),
	rule: "userdata", says: "OnAssignment changes its argument", fix: fixHookArguments,
}, {
	name: "keeps its memory in a package variable", make: sharing,
	rule: "userdata", says: "one instance changes another", fix: fixSharedState,
}, {
	name: "keeps the leader's constant data in a package variable", make: sharingConstant,
	rule: "userdata", says: "one instance changes another", fix: fixSharedState,
}, {
	name: "explains another answer", make: instead(always(wrongExplainer{assignorFunc(good)})),
	rule: "explained", says: "the explanation says", fix: ruleNamed("explained").fix,
}, {
	name: "reads an undeclared signal",
	make: declaring("cpu", func(c strategy.Choice) *strategy.Member {
		return c.Members[int(8*c.Members[0].Signals["cpu"])%len(c.Members)]
	}),
	rule: "signals", says: "undeclared signal cpu", fix: ruleNamed("signals").fix,
}, {
	name: "reads an undeclared signal above a threshold",
	make: declaring(strategy.SignalLag, func(c strategy.Choice) *strategy.Member {
		if lag := c.Group.Topics[0].Signals[strategy.SignalLag]; len(lag) > 0 && slices.Max(lag) > 1e5 {
			return c.Members[len(c.Members)-1]
		}
		return c.Members[0]
	}),
	rule: "signals", says: "undeclared signal lag", fix: ruleNamed("signals").fix,
}, {
	name: "hashes ids", make: hashing,
	rule: "restart", note: true, says: "static members get new ids", fix: fixRestart,
}, {
	name: "hashes the ids of static members", options: Options{Like: statefulSet}, make: hashing,
	rule: "restart", says: "static members get new ids, orders-", fix: fixRestart,
}, {
	name: "compares a static member's id", options: Options{Like: statefulSet}, make: function(pinning),
	rule: "restart", says: `orders-0 goes to "pod-0" instead of "pod-1"`, fix: fixRestart,
}, {
	name: "takes 6 s for a scale-out",
	make: either(always(working(inScaleOut(6*time.Second))(true)), always(assignorFunc(good))),
	rule: "scale", note: true, says: "450 members and 3000 partitions: Assign takes 6s", fix: "allow 5s",
}, {
	name: "misses the live limit in a scale-out",
	make: either(always(working(inScaleOut(time.Minute))(false)), always(assignorFunc(good))),
	rule: "scale", note: true, says: "has not finished after 10s", fix: "allow 5s",
}, {
	name: "ignores the context in a scale-out", options: patient, make: working(inScaleOut(30 * time.Second)),
	rule: "scale", says: "still runs 10s after its context has ended", fix: fixSlowAssign,
}, {
	name: "fails only with hundreds of members",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) error {
		if bug && len(g.Members) > 400 {
			return errStrange
		}
		return nil
	}),
	rule: "scale", says: "members: 450; Fault.Group has the group", fix: fixAnswers,
}, {
	name: "fails in the second round of a scale-out",
	make: func(bug bool) strategy.Assignor {
		return strategy.Cooperative(before(func(_ context.Context, g *strategy.Group, bug bool) error {
			if bug && len(g.Members) > 400 && g.Generation == 10 {
				return errStrange
			}
			return nil
		})(bug))
	},
	rule: "scale", says: "in round 2, Assign returns the error: strange", fix: fixAnswers,
}, {
	name: "leaves a member idle only for one count",
	make: func(bug bool) strategy.Assignor {
		return dealing(func(t *strategy.Table, i int, readers []int32) int32 {
			if bug && len(readers) == 5 && t.Len() == 12 {
				return readers[0]
			}
			return readers[i%len(readers)]
		})
	},
	rule: "history", note: true, says: "5 members on t=12", fix: fixIdle,
}, {
	name: "rounds the quota up", make: quotas,
	rule: "history", note: true, says: "3 members on t=4 leave one idle", fix: fixIdle,
}, {
	name: "a function always keeps the owner",
	make: either(always(strategy.Choose("f", keepOrModulo)), always(strategy.Choose("f", fewest))),
	rule: "history", note: true, says: "leave one idle", fix: fixIdle,
}, {
	name: "a function always keeps the owner, in the author's group", options: Options{Like: statefulSet},
	make: function(func(c strategy.Choice, bug bool) *strategy.Member {
		if bug && c.Topic == "orders" {
			return keepOrModulo(c)
		}
		return fewest(c)
	}),
	rule: "history", note: true, says: "with Options.Like, 3 members on orders=6 leave one idle", fix: fixIdle,
}, {
	name: "splits a unit when a topic is added",
	make: either(always(withUnits{fillingGaps, byNumber}), always(withUnits{joining, byNumber})),
	rule: "valid", says: "must have the same owner as", fix: fixSplitUnit,
}, {
	name: "has members idle without a unit that explains it",
	make: either(always(joining), always(withUnits{joining, byNumber})),
	rule: "history", note: true, says: "on t=1,u=1", fix: fixIdle,
}, {
	name: "Unit panics for a name without a dot",
	make: func(bug bool) strategy.Assignor {
		return withUnits{joining, func(t *strategy.Topic, partition int32) string {
			if bug {
				return strings.Split(t.Name, ".")[1]
			}
			return byNumber(t, partition)
		}}
	},
	rule: "valid", says: "Unit panics", fix: fixUnit,
}, {
	name: "Unit counts its calls",
	make: func(bug bool) strategy.Assignor {
		var calls atomic.Int32
		return withUnits{joining, func(t *strategy.Topic, partition int32) string {
			if bug {
				return byNumber(t, calls.Add(1))
			}
			return byNumber(t, partition)
		}}
	},
	rule: "units", says: "Unit returns the names", fix: ruleNamed("units").fix,
}, {
	name: "declares a balance of topics, and gives members whole topics",
	make: either(
		always(strategy.WithBalance(keepingHeads, strategy.BalancesTopics)),
		always(strategy.WithBalance(sticky.Assignor{PerTopic: true}, strategy.BalancesTopics))),
	rule: "history", note: true, fix: fixMissedBalance,
	says: "balance of topics: on t=1,u=1,v=3, the members end up with 0+0+3, 1+1+0 partitions",
}, {
	name: "declares a balance of partitions, and starts again for each topic",
	make: either(
		always(strategy.WithBalance(assignorFunc(good), strategy.BalancesPartitions)),
		always(strategy.WithBalance(keepingHeads, strategy.BalancesPartitions))),
	rule: "history", note: true, says: "note: the assignor misses its declared balance", fix: fixMissedBalance,
}, {
	name: "declares capacities, and counts partitions",
	make: declaringBalance(func(t *strategy.Table) (strategy.Balance, error) {
		capacities := slices.Repeat([]float64{1}, len(t.Group.Members))
		copy(capacities, []float64{9})
		return strategy.Balance{Assignor: "broken", Capacities: capacities}, nil
	}),
	rule: "history", note: true, says: " partitions, at capacities 9, 1", fix: fixMissedBalance,
}, {
	name: "declares weights, and counts partitions",
	make: declaringBalance(func(t *strategy.Table) (strategy.Balance, error) {
		aim := strategy.Balance{Assignor: "broken", Weights: slices.Repeat([]float64{1}, t.Len())}
		for n, topic := range t.Group.Topics {
			copy(aim.Weights[t.Base(n):], topic.Weights)
		}
		return aim, nil
	}),
	rule: "history", note: true, says: "misses its declared balance of weight", fix: fixMissedBalance,
}, {
	name: "declares a balance of partitions, and fills racks up to the upper quota", make: racksFirst,
	rule: "history", note: true, says: "with racks, the assignor misses its declared balance", fix: fixMissedBalance,
}, {
	name: "declares a balance of partitions, and ignores capacities",
	make: func(bug bool) strategy.Assignor {
		return strategy.WithBalance(function(byCapacity)(bug), strategy.BalancesPartitions)
	},
	rule: "history", note: true, says: " partitions, at capacities ", fix: fixMissedBalance,
}, {
	name: "looks up the members of its last call", make: recalling,
	rule: "history", says: `a crash": Assign panics`, fix: ruleNamed("history").fix,
}, {
	name: "looks up the members in its user data", make: sendingMembers,
	rule: "history", says: `a crash": Assign panics`, fix: ruleNamed("history").fix,
}, {
	name: "orders the members as they have joined", make: bySeniority,
	rule: "history", says: "with another leader, the assignment differs", fix: ruleNamed("history").fix,
}, {
	name: "divides by the members of a rack that do not drain",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) error {
		staying := map[string]int{}
		for _, m := range g.Members {
			staying[m.Rack] += int(min(m.Share(), 1))
		}
		for _, m := range g.Members {
			if bug || !m.Draining {
				_ = 100 / staying[m.Rack]
			}
		}
		return nil
	}),
	rule: "history", says: `a stop": Assign panics`, fix: ruleNamed("history").fix,
}, {
	name: "forgets claims on topics with a hyphen", make: splittingClaims,
	rule: "history", note: true, says: `named like "billing-events-0"`, fix: fixForgotten,
}, {
	name: "forgets topics with a hyphen in its user data", make: splittingUserData,
	rule: "history", note: true, says: `named like "billing-events-0"`, fix: fixForgotten,
}, {
	name: "Balance fails",
	make: declaringBalance(func(*strategy.Table) (strategy.Balance, error) { return strategy.Balance{}, errStrange }),
	rule: "balance", says: "Balance returns the error: strange", fix: ruleNamed("balance").fix,
}, {
	name: "Balance has a weight for each topic",
	make: declaringBalance(func(t *strategy.Table) (strategy.Balance, error) {
		return strategy.Balance{Assignor: "broken", Weights: make([]float64, len(t.Group.Topics))}, nil
	}),
	rule: "balance", says: "needs a weight for each partition", fix: ruleNamed("balance").fix,
}, {
	name: "Balance names no assignor",
	make: declaringBalance(func(*strategy.Table) (strategy.Balance, error) { return strategy.Balance{}, nil }),
	rule: "balance", note: true, says: "previews ignore it", fix: fixBalanceName,
}, {
	name: "has another version each time",
	make: versioning(func() (string, time.Time, error) {
		return strconv.FormatUint(rand.Uint64(), 10), time.Time{}, nil
	}),
	rule: "version", says: "the version is", fix: ruleNamed("version").fix,
}, {
	name: "has constraints with another version in each member",
	make: func(bug bool) strategy.Assignor {
		version := "1"
		if bug {
			version = strconv.FormatUint(rand.Uint64(), 10)
		}
		state := func() (string, time.Time, error) { return version, time.Time{}, nil }
		return sticky.Assignor{Within: versioned{state: state}}
	},
	rule: "version", says: "for a second assignor", fix: ruleNamed("version").fix,
}, {
	name: "PolicyVersion panics", make: versioning(func() (string, time.Time, error) { panic("bug") }),
	rule: "version", says: "PolicyVersion panics", fix: fixVersionPanic,
}, {
	name: "PolicyVersion blocks",
	make: versioning(func() (string, time.Time, error) {
		time.Sleep(hangTime)
		return firstVersion()
	}),
	rule: "version", says: "PolicyVersion does not return", fix: fixHang,
}, {
	name: "is never complete",
	make: versioning(func() (string, time.Time, error) { return "1", time.Now().Add(time.Hour), nil }),
	rule: "version", says: "incomplete", fix: fixIncomplete,
}, {
	name: "refuses a change that never came",
	make: versioning(func() (string, time.Time, error) { return "1", time.Time{}, errStrange }),
	rule: "version", note: true, says: "a refused change: strange", fix: fixRefused,
}, {
	name: "misspells an input",
	make: either(always(needing(func() []string { return []string{"member.racks"} })), always(needing(needsRack))),
	rule: "answers", note: true, says: `unknown input "member.racks"`, fix: fixInputName,
}, {
	name: "Inputs panics",
	make: either(always(needing(func() []string { panic("bug") })), always(needing(needsRack))),
	rule: "answers", says: "Inputs panics", fix: fixInputs,
}, {
	name: "unwraps to another assignor each time",
	make: func(bug bool) strategy.Assignor { return swapping{&named{"broken"}, bug} },
	rule: "name", says: "Unwrap returns *strategytest.named at", fix: fixUnwrap,
}, {
	name: "splits a partition's name at its first hyphen",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) error {
		for _, t := range g.Topics {
			if _, number, _ := strings.Cut(t.Name+"-0", "-"); bug && number != "0" {
				return errStrange
			}
		}
		return nil
	}),
	rule: "answers", says: "returns the error: strange", fix: fixAnswers,
}, {
	name: "reads a number from the end of a member's id",
	make: before(func(_ context.Context, g *strategy.Group, bug bool) (err error) {
		for _, m := range g.Members {
			if at := strings.LastIndex(m.ID, "-"); bug && at >= 0 && err == nil {
				_, err = strconv.Atoi(m.ID[at+1:])
			}
		}
		return err
	}),
	rule: "answers", says: "invalid syntax", fix: fixAnswers,
}, {
	name: "a plugin assigns twice", make: failingAsPlugin("the assignment is invalid: once: t-0 has two owners"),
	rule: "answers", says: "two owners", fix: violationFixes[strategy.RuleOnce],
}, {
	name: "a plugin's response does not fit the group",
	make: failingAsPlugin("the plugin's response is invalid: the owner list has 0 partitions"),
	rule: "answers", says: "the owner list", fix: fixResponse,
}}

// declaring makes a variant of a function that declares its signal, or forgets
// to.
func declaring(signal string, choose func(strategy.Choice) *strategy.Member) variant {
	a := strategy.Choose("f", choose)
	return either(always(a), always(strategy.WithSignals(a, signal)))
}

func ruleNamed(name string) rule {
	return rules[slices.IndexFunc(rules, func(r rule) bool { return r.name == name })]
}

// outcome applies one rule on virtual time. Other rules would make some of the
// faulty assignors trigger the race detector.
func outcome(t *testing.T, o Options, name string, newAssignor func() strategy.Assignor) (faults, notes string) {
	t.Helper()
	virtual(t, func(t *testing.T) {
		// Large groups take most of the time, and one of them is enough here.
		c := newChecker(o, newAssignor)
		c.groups = slices.DeleteFunc(c.groups, func(g testGroup) bool { return g.large() && g.name != "large 0" })

		var lines []string
		for _, f := range c.apply(ruleNamed(name)) {
			lines = append(lines, f.Error())
		}
		faults = strings.Join(lines, "\n")

		var written strings.Builder
		if err := c.writeNotes(&written); err != nil {
			t.Errorf("writeNotes = %v, want no error", err)
		}
		notes = written.String()
	})
	return faults, notes
}

// Each mistake gets a short message with advice, and following that ends it.
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			message, notes := outcome(t, m.options, m.rule, func() strategy.Assignor { return m.make(true) })

			if m.note {
				if message != "" {
					t.Errorf("faults = %s, want only a note", message)
				}
				message = notes
			}
			if !strings.Contains(message, m.says) || !strings.Contains(message, m.fix) {
				t.Errorf("message = %s\nwant %q and %q", cmp.Or(message, "none"), m.says, m.fix)
			}
			if len(message) > 24*80 {
				t.Errorf("message has %d bytes, want it to fit a screen:\n%s", len(message), message)
			}

			options := m.options
			if m.follow != nil {
				m.follow(&options)
			}
			faults, notes := outcome(t, options, m.rule, func() strategy.Assignor { return m.make(false) })
			if faults != "" || m.note && strings.Contains(notes, m.says) {
				t.Errorf("after following the advice: %s%s\nwant no message", faults, notes)
			}
		})
	}
}

func TestUserDataThatFollowsAClockIsNotShared(t *testing.T) {
	t.Parallel()
	for period := int32(1); period <= 12; period++ {
		calls := new(atomic.Int32)
		newAssignor := func() strategy.Assignor { return ticking{assignorFunc(good), period, calls} }

		faults, _ := outcome(t, Options{}, "userdata", newAssignor)

		if faults != "" {
			t.Errorf("with a tick every %d calls: %s, want no fault", period, faults)
		}
	}
}

func TestUserDataWithATimeIsNotShared(t *testing.T) {
	t.Parallel()
	for _, tick := range []time.Duration{time.Millisecond, 3 * time.Millisecond, 5 * time.Millisecond} {
		newAssignor := func() strategy.Assignor { return stamping{assignorFunc(good), tick} }

		faults, _ := outcome(t, Options{}, "userdata", newAssignor)

		if faults != "" {
			t.Errorf("with a tick every %v: %s, want no fault", tick, faults)
		}
	}
}

func TestOneUnitNeedsNoSecondMember(t *testing.T) {
	t.Parallel()
	together := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Together: func(int) string { return "all" }}
	})

	faults, notes := outcome(t, Options{}, "history", always(strategy.ChooseWithin("f", together, fewest)))

	if faults != "" || notes != "" {
		t.Errorf("messages = %s%s, want none", faults, notes)
	}
}

func TestCorrectAssignorGetsNoNote(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var notes strings.Builder

		err := Options{Like: statefulSet, Notes: &notes}.Check(always(sticky.Assignor{}))

		if err != nil || notes.Len() > 0 {
			t.Errorf("Check = %v with notes %q, want neither", err, &notes)
		}
	})
}
