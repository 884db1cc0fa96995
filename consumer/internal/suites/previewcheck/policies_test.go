package previewcheck

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/strategies/rules"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

type policy struct {
	name      string
	create    func() strategy.Assignor
	perMember bool // the preview needs simulation.PerMember
}

func policies(t *testing.T) []policy {
	stateless := func(a strategy.Assignor, err error) policy {
		if err != nil {
			t.Fatal(err)
		}
		return policy{name: a.Name(), create: func() strategy.Assignor { return a }}
	}
	ofRules := func(text string) policy { return stateless(rules.Parse("rules.yaml", []byte(text))) }
	joinedGold := ofRules("name: p\ntogether: partition.number\nlimit: \"member.labels.tier == 'gold' ? 12 : 6\"").
		create().(strategy.Constrainer)
	saramaSticky := repeatable(sarama.NewBalanceStrategySticky())
	return []policy{
		stateless(strategy.Parse("range")),
		stateless(strategy.Parse("roundrobin")),
		stateless(strategy.Parse("sticky")),
		ofRules("name: slow\noptions: {max_moves: 2}"),
		ofRules("name: gold\neligible: partition.topic != 'a' || member.labels.tier == 'gold'"),
		ofRules("name: joined\ntogether: partition.number"),
		ofRules("name: limited\nlimit: \"member.labels.tier == 'gold' ? 8 : 3\"\noptions: {max_moves: 3}"),
		stateless(gradual{}, nil),
		stateless(strategy.Choose("fewest", fewest), nil),
		stateless(strategy.ChooseWithin("within", joinedGold, fewest), nil),
		ofRules("name: per-topic\noptions: {per_topic: true}"),
		ofRules("name: by-tier\ncapacity: 1 / len(group.members_with['tier=' + member.labels.tier])"),
		stateless(holding{}, nil),
		stateless(modulo{}, nil),
		stateless(restless{}, nil),
		{name: "echo", create: func() strategy.Assignor { return &echo{} }},
		{name: "veterans", create: func() strategy.Assignor { return &veterans{} }, perMember: true},
		{name: "fallback", create: func() strategy.Assignor { return strategy.Fallback(&echo{}, sticky.Assignor{}) }},
		{name: "sarama-sticky", create: func() strategy.Assignor { return saramagroup.Assignor(saramaSticky, nil) }},
	}
}

// fewest keeps the owner, unless another member has fewer partitions.
func fewest(c strategy.Choice) *strategy.Member {
	least := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return c.Count(a) - c.Count(b) })
	if c.Owner != nil && c.Count(c.Owner) <= c.Count(least) {
		return c.Owner
	}
	return least
}

// gradual wraps sticky and makes one of its voluntary moves in each round.
type gradual struct{}

func (gradual) Name() string { return "gradual" }

func (gradual) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	goal, err := sticky.Assignor{}.Assign(ctx, g)
	owners, moved := t.Owners(&goal), false
	for i := range owners {
		keeper := int32(t.Keeper(i))
		if keeper < 0 || keeper == owners[i] {
			continue
		}
		if moved {
			owners[i] = keeper
		}
		moved = true
	}
	return t.Assignment(owners), err
}

// holding wraps sticky, and leaves a departed member's partitions for a new one.
// It treats a draining member like any other that gives up partitions.
type holding struct{}

func (holding) Name() string { return "holding" }

func (holding) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	goal, err := sticky.Assignor{}.Assign(ctx, g)
	expects := func(m strategy.Member) bool { return len(m.Owned) == 0 || len(m.Expecting) > 0 || m.Draining }
	if err != nil || slices.ContainsFunc(g.Members, expects) {
		return goal, err
	}
	return t.AssignmentWithin(t.Keepers(), strategy.Constraints{}), nil
}

// modulo depends on the numbers of partitions, and so on which topics the group
// lists. It ignores draining.
type modulo struct{}

func (modulo) Name() string { return "modulo" }

func (modulo) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owners := t.Unowned()
	for i := range owners {
		topic, _ := t.Locate(i)
		if members := t.Subscribers(topic); len(members) > 0 {
			owners[i] = members[i%len(members)]
		}
	}
	return t.Assignment(owners), nil
}

// restless passes every partition on to the subscriber after its owner, so it
// never confirms its own assignment.
type restless struct{}

func (restless) Name() string { return "restless" }

func (restless) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owners := t.Unowned()
	for i := range owners {
		topic, _ := t.Locate(i)
		if members := t.Readers(topic); len(members) > 0 {
			owners[i] = members[(slices.Index(members, int32(t.Keeper(i)))+1)%len(members)]
		}
	}
	return t.Assignment(owners), nil
}

// echo is sticky only through the leader's user data, which members send back.
type echo struct {
	mu   sync.Mutex
	last []byte
}

func (*echo) Name() string { return "echo" }

func (e *echo) OnAssignment(r strategy.Received) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.last = slices.Clone(r.UserData)
}

func (e *echo) UserData([]string) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.last, nil
}

func (*echo) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	g = g.Clone()
	for i := range g.Members {
		m := &g.Members[i]
		m.Owned = nil
		json.Unmarshal(m.UserData, &m.Owned) // a new member sends nothing
	}
	a, err := sticky.Assignor{}.Assign(ctx, g)
	a.UserData = map[string][]byte{}
	for id, list := range a.Members {
		a.UserData[id], _ = json.Marshal(list)
	}
	return a, err
}

// veterans doubles the share of a member that has ever owned a partition 0, so
// its user data depends on all earlier assignments.
type veterans struct {
	mu   sync.Mutex
	mark []byte
}

func (*veterans) Name() string { return "veterans" }

func (v *veterans) OnAssignment(r strategy.Received) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, tp := range r.Partitions {
		if tp.Partitions[0] == 0 {
			v.mark = []byte{1}
		}
	}
}

func (v *veterans) UserData([]string) ([]byte, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.mark, nil
}

func (*veterans) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	g = g.Clone()
	for i := range g.Members {
		g.Members[i].Capacity = 1 + int32(len(g.Members[i].UserData))
	}
	return sticky.Assignor{}.Assign(ctx, g)
}
