package strategytest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/strategy"
)

// checkBalance checks that the assignor's Balance is usable for every group,
// and notes if the assignor misses it.
func checkBalance(c *checker) {
	declared := false
	for _, group := range c.groups {
		assignment, ok := c.answer(group)
		if !ok || group.large() || len(group.Members) == 0 || len(c.invalid(group, &assignment)) > 0 {
			continue // other rules report failures
		}
		aim, err := c.balanceFor(group)
		switch {
		case err != nil:
			c.faultAt(group, failure("Balance", err))
			continue
		case aim == nil:
			return
		case aim.Assignor == "":
			c.notef("Balance names no assignor, so previews ignore it; %s", fixBalanceName)
		}

		measured, err := c.measure(group, &assignment)
		if err != nil {
			c.faultAt(group, failure("measuring the assignment", err))
		}
		declared = declared || measured.Balances != strategy.BalancesUnknown
	}

	if declared && len(c.findings) == 0 {
		c.noteMissedBalance()
	}
}

// balanceFor calls Balance, whose failure a measurement would hide. It returns
// nil if the assignor is no [strategy.Balancer].
func (c *checker) balanceFor(group testGroup) (*strategy.Balance, error) {
	table, err := strategy.Tabulate(group.Clone())
	if err != nil {
		return nil, err
	}

	var aim *strategy.Balance
	err = c.callWithTimeout("Balance for group "+group.name, func() error {
		balancer, ok := strategy.As[strategy.Balancer](c.shared)
		if !ok {
			return nil
		}
		stated, err := balancer.Balance(context.Background(), table)
		aim = &stated
		return err
	})
	if err != nil {
		return nil, err
	}
	return aim, nil
}

// measure judges an assignment by the assignor's own aim, as previews do.
func (c *checker) measure(group testGroup, assignment *strategy.Assignment) (strategy.PolicyMetrics, error) {
	table, err := strategy.Tabulate(group.Clone())
	if err != nil {
		return strategy.PolicyMetrics{}, err
	}

	metrics := new(strategy.Metrics)
	err = c.callWithTimeout("Balance for group "+group.name, func() (err error) {
		*metrics, err = table.MeasureFor(context.Background(), c.shared, assignment)
		return err
	})
	if err != nil {
		return strategy.PolicyMetrics{}, err
	}
	return verdict.OwnMetrics(metrics), nil
}

// noteMissedBalance lets alike members join one by one, and notes the first
// stable group that could be more even. That is no fault, because an assignor
// may accept some imbalance to save moves.
func (c *checker) noteMissedBalance() {
	for _, topics := range [][]strategy.Topic{
		{{Name: "t", Partitions: 4}, {Name: "u", Partitions: 4}},
		{{Name: "t", Partitions: 7}},
		{{Name: "t", Partitions: 1}, {Name: "u", Partitions: 1}, {Name: "v", Partitions: 3}},
		{{Name: "t", Partitions: 4, Weights: []float64{3, 1, 1, 1}}},
	} {
		if c.missesBalanceAsItGrows(topics) {
			return
		}
	}

	if c.Like != nil {
		if group, stable := c.stabilize(subscribed(c.Like)); stable {
			c.missesBalance(group)
		}
	}
}

func (c *checker) missesBalanceAsItGrows(topics []strategy.Topic) bool {
	group := alike(4, 0)
	joiners := group.Members
	group.Topics = topics
	group.Members = nil

	for _, joiner := range joiners {
		joiner.Topics = nil
		group.Members = append(group.Members, joiner)

		var stable bool
		group, stable = c.stabilize(subscribed(group))
		if !stable {
			return false
		}
		if c.missesBalance(group) {
			return true
		}
	}
	return false
}

// missesBalance makes a note if what a group's members own is provably not the
// declared optimum. It reports whether it did.
func (c *checker) missesBalance(group *strategy.Group) bool {
	owned := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for _, m := range group.Members {
		owned.Members[m.ID] = m.Owned
	}

	const rounding = 1e-9
	stable := testGroup{"a new member", group}
	measured, err := c.measure(stable, &owned)
	missed := measured.Known && measured.RegretRatio > rounding
	if !measured.Known && measured.Balances == strategy.BalancesWeight {
		missed = c.hasEveningMove(stable, &owned)
	}
	if err != nil || !missed {
		return false
	}

	c.notef("the assignor declares that it balances %s, but a stable group has %s; %s",
		measured.Balances, describeShares(group), fixMissedBalance)
	return true
}

// hasEveningMove reports whether moving one unit would even the declared
// weights, whose optimum is not known. In a larger group, such a move may gain
// next to nothing, so that is not tried.
func (c *checker) hasEveningMove(group testGroup, owned *strategy.Assignment) bool {
	const maxPartitions = 8
	aim, err := c.balanceFor(group)
	if err != nil || aim == nil || aim.Gradual || group.partitions() > maxPartitions {
		return false
	}
	stated, err := c.policyFor(group)
	if err != nil {
		return false
	}

	terms := strategy.Terms{Weights: aim.Weights, Capacities: aim.Capacities, Within: stated.Constraints}
	terms.Count = aim.Weights == nil
	evens := func(other strategy.Candidate) bool { return other.Effect == strategy.EffectBetter }
	for i := range stated.table.Len() {
		derived, err := strategy.Derive(group.Group, owned, stated.table.Name(i), terms)
		if err == nil && slices.ContainsFunc(derived.Members, evens) {
			return true
		}
	}
	return false
}

// describeShares lists the first members' partition counts by topic.
func describeShares(group *strategy.Group) string {
	const most = 5
	var shares []string
	for _, m := range group.Members[:min(len(group.Members), most)] {
		var counts []string
		for _, owned := range m.Owned[:min(len(m.Owned), most)] {
			counts = append(counts, fmt.Sprintf("%s=%d", owned.Topic, len(owned.Partitions)))
		}
		if len(m.Owned) > most {
			counts = append(counts, "...")
		}
		shares = append(shares, fmt.Sprintf("%s on %q", cmp.Or(strings.Join(counts, ","), "nothing"), m.ID))
	}

	if len(group.Members) > most {
		shares = append(shares, "more")
	}
	return strings.Join(shares, " and ")
}
