package rules_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// costly takes a step for each host, for each member and partition.
const costly = `count(group.hosts, hash(# + member.id + partition.topic) % 100 + 1 > partition.number * 2) >= 0`

// onManyHosts returns a group of 500 members, each on a host of its own.
func onManyHosts(topics ...strategy.Topic) *strategy.Group {
	g := &strategy.Group{Name: "g", Topics: topics}
	for i := range 500 {
		id := fmt.Sprintf("m%03d", i)
		member := strategy.Member{ID: id, Labels: map[string]string{"host": id}}
		for _, topic := range topics {
			member.Topics = append(member.Topics, topic.Name)
		}
		g.Members = append(g.Members, member)
	}
	return g
}

// The cost of the topic that is evaluated first says nothing about the others.
func TestRuleThatIsCostlyForOneTopicWorksWhateverItsName(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	for _, name := range []string{"audit", "zaudit"} {
		a := mustNew(t, rules.Config{Eligible: fmt.Sprintf("partition.topic != %q || %s", name, costly)})
		g := onManyHosts(strategy.Topic{Name: name, Partitions: 8}, strategy.Topic{Name: "orders", Partitions: 2200})

		got, err := a.Assign(t.Context(), g)

		if err != nil || len(got.Unassigned) > 0 {
			t.Errorf("%s: Assign() = %d unassigned, %v, want none and no error", name, len(got.Unassigned), err)
		}
	}
}

func TestBudgetStopsACostlyRule(t *testing.T) {
	a := mustNew(t, rules.Config{Eligible: costly, Budget: 10_000})

	_, err := a.Assign(t.Context(), onManyHosts(strategy.Topic{Name: "orders", Partitions: 2200}))

	if !errors.Is(err, expression.ErrBudget) {
		t.Errorf("Assign() = %v, want %v", err, expression.ErrBudget)
	}
}

func TestDeadlineStopsACostlyRule(t *testing.T) {
	a := mustNew(t, rules.Config{Eligible: costly, Budget: math.MaxInt64})
	g := onManyHosts(strategy.Topic{Name: "orders", Partitions: 100_000}) // takes hours
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()

	_, err := a.Assign(ctx, g)

	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Assign() = %v, want %v", err, context.DeadlineExceeded)
	}
}
