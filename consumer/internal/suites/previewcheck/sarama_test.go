package previewcheck

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

func TestSaramaStickyMovesOnlyTheJoinersShare(t *testing.T) {
	s := &simulation.Scenario{Events: []simulation.Event{simulation.Join{Count: 1}}}
	s.Group.Topics = []strategy.Topic{{Name: "orders", Partitions: 12}}
	s.Group.Members = simulation.NewMembers(nil, 3)
	eager := saramagroup.Assignor(sarama.NewBalanceStrategySticky(), nil)
	for _, a := range []strategy.Assignor{eager, strategy.Cooperative(eager)} {
		r, err := simulation.Run(t.Context(), s, a.Name(), a)
		if err != nil {
			t.Fatal(err)
		}
		if moved := r.Steps[1].Moved; len(moved) != 3 {
			t.Errorf("%s moved %v, want 3 partitions", a.Name(), moved)
		}
	}
}

// repeatable makes Sarama's sticky strategy return the same plan for the same
// subscriptions and user data. By itself, it breaks ties in map order.
func repeatable(s sarama.BalanceStrategy) sarama.BalanceStrategy {
	return &planCache{BalanceStrategy: s, plans: map[string]sarama.BalanceStrategyPlan{}}
}

type planCache struct {
	sarama.BalanceStrategy
	mu    sync.Mutex
	plans map[string]sarama.BalanceStrategyPlan
}

func (c *planCache) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	byName := map[string]sarama.ConsumerGroupMemberMetadata{}
	ids, inputs := map[string]string{}, map[string]string{}
	for id, m := range members {
		metadata, err := (&protocol.Subscription{UserData: m.UserData}).AppendBinary(nil)
		if err != nil {
			return nil, err
		}
		join := protocol.DecodeJoin(protocol.StickyName, []protocol.JoinMember{{ID: id, Metadata: metadata}})
		if len(join.Remarks) > 0 {
			return nil, join.Remarks[0].Err
		}

		owned := join.Members[0].Owned
		name, _, _ := strings.Cut(id, "-")
		byName[name], ids[name] = m, id
		inputs[name] = fmt.Sprint(m.Topics, slices.SortedFunc(callbacks.Each(owned), strategy.TopicPartition.Compare))
	}
	key := fmt.Sprint(inputs, topics)
	if c.plans[key] == nil {
		plan, err := c.BalanceStrategy.Plan(byName, topics)
		if err != nil {
			return nil, err
		}
		c.plans[key] = plan
	}
	plan := sarama.BalanceStrategyPlan{}
	for name, partitions := range c.plans[key] {
		plan[ids[name]] = partitions
	}
	return plan, nil
}
