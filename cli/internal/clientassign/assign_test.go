package clientassign

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// This module does not require kafka-go, so TestKafkaGoModels in
// internal/measure/peers compares those models with the library.

func TestConformance(t *testing.T) {
	for _, a := range []strategy.Assignor{
		SaramaRange{}, SaramaRoundRobin{}, SaramaRoundRobin{TextOrder: true}, KafkaGoRange{}, KafkaGoRoundRobin{},
	} {
		t.Run(fmt.Sprintf("%#v", a), func(t *testing.T) {
			strategytest.Options{Patience: time.Minute}.Run(t, func() strategy.Assignor { return a })
		})
	}
}

// randomGroup returns a group with static members, racks, and topics whose
// partitions interleave when they are sorted as text.
func randomGroup(rng *rand.Rand) *strategy.Group {
	g := &strategy.Group{}
	racks := []string{"east", "west"}
	for _, name := range []string{"t", "t-1", "t-1-0", "t.a", "T"}[:1+rng.IntN(5)] {
		topic := strategy.Topic{Name: name, Partitions: 1 + rng.Int32N(30)}
		for range topic.Partitions {
			topic.Racks = append(topic.Racks, []string{racks[rng.IntN(2)]})
		}
		g.Topics = append(g.Topics, topic)
	}

	mixed := rng.IntN(2) == 0
	for i := range 1 + rng.IntN(12) {
		m := strategy.Member{ID: fmt.Sprintf("m%x", rng.Uint64()), Rack: racks[rng.IntN(2)]}
		if rng.IntN(3) == 0 {
			m.InstanceID = fmt.Sprint("pod-", i)
		}
		for _, topic := range g.Topics {
			if !mixed || rng.IntN(2) == 0 {
				m.Topics = append(m.Topics, topic.Name)
			}
		}
		g.Members = append(g.Members, m)
	}
	return g
}

// saramaOwners returns the owners that one of Sarama's strategies chooses.
func saramaOwners(t *testing.T, library sarama.BalanceStrategy, g *strategy.Group) map[strategy.TopicPartition]string {
	t.Helper()
	members := map[string]sarama.ConsumerGroupMemberMetadata{}
	for _, m := range g.Members {
		members[m.ID] = sarama.ConsumerGroupMemberMetadata{Topics: m.Topics, RackID: &m.Rack}
	}
	topics := map[string][]int32{}
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			topics[topic.Name] = append(topics[topic.Name], p)
		}
	}
	plan, err := library.Plan(members, topics)
	if err != nil {
		t.Fatal(err)
	}

	owners := map[strategy.TopicPartition]string{}
	for member, owned := range plan {
		for topic, partitions := range owned {
			for _, p := range partitions {
				owners[strategy.TopicPartition{Topic: topic, Partition: p}] = member
			}
		}
	}
	return owners
}

func modelOwners(t *testing.T, model strategy.Assignor, g *strategy.Group) map[strategy.TopicPartition]string {
	t.Helper()
	assignment, err := model.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	owners := map[strategy.TopicPartition]string{}
	for member, owned := range assignment.Members {
		for _, topic := range owned {
			for _, p := range topic.Partitions {
				owners[strategy.TopicPartition{Topic: topic.Topic, Partition: p}] = member
			}
		}
	}
	return owners
}

// textOrder is the round-robin strategy of Sarama 1.62. It makes a later one
// sort partitions as text, by passing each as a topic named TOPIC-NUMBER.
type textOrder struct{ sarama.BalanceStrategy }

func (o textOrder) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	names := map[string][]string{}
	topicOf := map[string]string{}
	singles := map[string][]int32{}
	for topic, partitions := range topics {
		for _, p := range partitions {
			name := fmt.Sprintf("%s-%d", topic, p)
			names[topic] = append(names[topic], name)
			topicOf[name] = topic
			singles[name] = []int32{p}
		}
	}

	readers := map[string]sarama.ConsumerGroupMemberMetadata{}
	for id, member := range members {
		var reader sarama.ConsumerGroupMemberMetadata
		for _, topic := range member.Topics {
			reader.Topics = append(reader.Topics, names[topic]...)
		}
		readers[id] = reader
	}

	byName, err := o.BalanceStrategy.Plan(readers, singles)
	plan := sarama.BalanceStrategyPlan{}
	for id, owned := range byName {
		for name, partitions := range owned {
			plan.Add(id, topicOf[name], partitions...)
		}
	}
	return plan, err
}

func TestModelsMatchSarama(t *testing.T) {
	for model, library := range map[strategy.Assignor]sarama.BalanceStrategy{
		SaramaRange{}:                     sarama.NewBalanceStrategyRange(),
		SaramaRoundRobin{}:                sarama.NewBalanceStrategyRoundRobin(),
		SaramaRoundRobin{TextOrder: true}: textOrder{sarama.NewBalanceStrategyRoundRobin()},
	} {
		if model.Name() != library.Name() {
			t.Errorf("%T.Name() = %s, want %s", model, model.Name(), library.Name())
		}
		for seed := range tune.Cases(8000) {
			g := randomGroup(rand.New(rand.NewPCG(uint64(seed), 0)))
			got := modelOwners(t, model, g)
			want := saramaOwners(t, library, g)
			if !maps.Equal(got, want) {
				t.Fatalf("%#v, seed %d: owners = %v, want %v", model, seed, got, want)
			}
		}
	}
}
