package strategytest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// checkBalance checks that the assignor's Balance is usable for every group.
func checkBalance(c *checker) {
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

		if _, err := c.measure(group, &assignment); err != nil {
			c.faultAt(group, failure("measuring the assignment", err))
		}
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

// noteMissedBalance notes a stable group that provably misses the declared
// optimum. That is no fault, because an assignor may accept some imbalance to
// save moves.
func (c *checker) noteMissedBalance(stable testGroup, with traits) {
	const kind = "balance"
	if !c.declaresBalance() || c.hasNote(kind, with) {
		return
	}
	owned := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for _, m := range stable.Members {
		owned.Members[m.ID] = m.Owned
	}

	const rounding = 1e-9
	measured, err := c.measure(stable, &owned)
	missed := measured.Known && measured.RegretRatio > rounding

	// Some optima are unknown, or take chains of moves or a certain rounding.
	// Few assignors aim for those, so only a plain miss counts there.
	intricate := with&(withSubscriptions|withCapacities|withOddities) != 0
	if missed && intricate || !measured.Known && measured.Balances == strategy.BalancesWeight {
		missed = c.hasEveningMove(stable, &owned)
	}
	if err == nil && missed {
		c.noteOn(kind, with, "the assignor misses its declared balance of %s: on %s, the members end up with %s; %s",
			measured.Balances, stable.topicSizes(), c.describeShares(stable, measured.Balances), fixMissedBalance)
	}
}

func (c *checker) declaresBalance() bool {
	declares, _ := c.ask("Unwrap", func() bool {
		_, ok := strategy.As[strategy.Balancer](c.shared)
		return ok
	})
	return declares
}

// hasEveningMove reports whether moving one unit would clearly improve the
// declared balance. It tries only small groups, as it explains each partition.
func (c *checker) hasEveningMove(group testGroup, owned *strategy.Assignment) bool {
	const maxPartitions = 50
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
	for i := range stated.table.Len() {
		derived, err := strategy.Derive(group.Group, owned, stated.table.Name(i), terms)
		if err == nil && relievesBusiest(&derived) {
			return true
		}
	}
	return false
}

// relievesBusiest reports whether the busiest member could give the partition
// away, so that it and the taker have a fifth less than it has now. A smaller
// gain may be within the assignor's tolerance.
func relievesBusiest(e *strategy.Explanation) bool {
	busiest := slices.MaxFunc(e.Members, func(a, b strategy.Candidate) int {
		return cmp.Compare(a.Load/a.Capacity, b.Load/b.Capacity)
	})
	return busiest.Member == e.Owner && slices.ContainsFunc(e.Members, func(taker strategy.Candidate) bool {
		then := max(busiest.LoadThen/busiest.Capacity, taker.LoadThen/taker.Capacity)
		return taker.Effect == strategy.EffectBetter && then < 0.8*busiest.Load/busiest.Capacity
	})
}

// describeShares lists the members' partition counts. For a balance of topics,
// each is a sum with a term for each topic. The capacities follow if they differ.
func (c *checker) describeShares(group testGroup, balances string) string {
	aim, _ := c.balanceFor(group) // the rule "balance" reports a failure
	inTable := func(a, b strategy.Member) int { return a.Compare(&b) }

	// A balance lists its capacities in the table's order.
	var shares, capacities []string
	for i, m := range slices.SortedFunc(slices.Values(group.Members), inTable) {
		capacity := float64(m.Share())
		if aim != nil && i < len(aim.Capacities) && !m.Draining {
			capacity = aim.Capacities[i]
		}
		capacities = append(capacities, strconv.FormatFloat(capacity, 'g', 7, 64))

		terms := []string{strconv.Itoa(strategy.Count(m.Owned))}
		if balances == strategy.BalancesTopics {
			terms = slices.Repeat([]string{"0"}, len(group.Topics))
			for _, owned := range m.Owned {
				n := slices.IndexFunc(group.Topics, func(t strategy.Topic) bool { return t.Name == owned.Topic })
				terms[n] = strconv.Itoa(len(owned.Partitions))
			}
		}
		shares = append(shares, joinFirst(terms, "+"))
	}

	if slices.Min(capacities) == slices.Max(capacities) {
		return joinFirst(shares, ", ") + " partitions"
	}
	return joinFirst(shares, ", ") + " partitions, at capacities " + joinFirst(capacities, ", ")
}

// noteIdleMember notes a member that has nothing in a stable group, while one
// like it has partitions to share. That is no fault, as a policy may want
// standbys.
func (c *checker) noteIdleMember(stable testGroup, with traits) {
	const kind = "idle"
	if c.hasNote(kind, with) {
		return
	}

	for _, idle := range stable.Members {
		if strategy.Count(idle.Owned) > 0 || idle.Draining {
			continue
		}
		differs := func(m strategy.Member) bool { return !isLike(m, idle) }
		peers := slices.DeleteFunc(slices.Clone(stable.Members), differs)
		fullest := slices.MaxFunc(peers, byCount)
		count := strategy.Count(fullest.Owned)
		if count < 2 {
			continue
		}

		if c.mayShare(stable, fullest, idle) {
			c.noteOn(kind, with, "%d members on %s leave one idle, while one like it has %d partitions; %s",
				len(stable.Members), stable.topicSizes(), count, fixIdle)
		}
		return // each further try would ask for the constraints again
	}
}

// isLike reports whether two members differ only in their ids and their past.
func isLike(a, b strategy.Member) bool {
	return slices.Equal(a.Topics, b.Topics) && a.Rack == b.Rack && a.Share() == b.Share() && a.Uptime == b.Uptime &&
		maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Signals, b.Signals)
}

// mayShare reports whether the constraints and the stated units let the idle
// member take some of the owner's partitions, but not only all of them.
func (c *checker) mayShare(group testGroup, owner, idle strategy.Member) bool {
	policy, err := c.policyFor(group)
	if err != nil {
		return false
	}
	var owned []int
	for _, p := range partitionlist.Flatten(owner.Owned) {
		topic, _ := policy.table.Topic(p.Topic)
		owned = append(owned, policy.table.Base(topic)+int(p.Partition))
	}

	taker := slices.IndexFunc(policy.table.Group.Members, hasID(idle.ID))
	if policy.Eligible != nil && !slices.ContainsFunc(owned, func(i int) bool { return policy.Eligible(taker, i) }) {
		return false
	}

	isOneUnit := func(unitOf func(partition int) string) bool {
		first := unitOf(owned[0])
		return first != "" && !slices.ContainsFunc(owned, func(i int) bool { return unitOf(i) != first })
	}
	if policy.Together != nil && isOneUnit(policy.Together) {
		return false
	}
	names, _ := c.unitsFor(c.shared, group.name, policy.table) // the rule "valid" reports a failure
	return names == nil || !isOneUnit(func(i int) string { return names[i] })
}
