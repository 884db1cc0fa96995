//go:build kafka

package libraries

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategy"
)

// modulo is the README's assignor. It is cooperative.
var modulo = strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
	return c.Members[int(c.Partition)%len(c.Members)]
})

func TestKafkaLibraries(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Config{})
	tests := map[string]func(*group){
		"watermill-state":      watermillStateCountsEveryRecord,
		"watermill-close":      routerCloseSavesWholeState,
		"watermill-undecoded":  undecodedRecordRebalancesNothing,
		"watermill-two-topics": func(g *group) { thirdSubscriberMovesTheMinimum(g, g.name, g.name+"-2") },
		"watermill-same-topic": func(g *group) { thirdSubscriberMovesTheMinimum(g, g.name, g.name) },
		"watermill-edit":       editAppliesWithoutRecords,
		"cdk":                  cdkStaysEagerAndFollowsTheAssignor,
	}
	for name, run := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(&group{T: t, name: name, cluster: cluster, owners: map[strategy.TopicPartition]owner{}})
		})
	}
}

// A group is a consumer group on a real broker. Its first topic has its name.
type group struct {
	*testing.T
	name    string
	cluster *kafkatest.Cluster

	mu     sync.Mutex
	owners map[strategy.TopicPartition]owner // by the callbacks
}

type owner struct {
	member     string
	generation int32
}

func (g *group) must(err error) {
	g.Helper()
	if err != nil {
		g.Fatalf("got %v, want no error", err)
	}
}

func (g *group) logger() *slog.Logger { return slog.New(slog.NewTextHandler(g.Output(), nil)) }

// await waits for a condition, which it checks under the group's lock.
func (g *group) await(what string, condition func() bool) {
	g.Helper()
	holds := poll.Within(time.Minute, 10*time.Millisecond, func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return condition()
	})
	if !holds {
		g.Fatalf("waited in vain, want that %s", what)
	}
}

// quicken shortens a library's waits. It leaves its version and strategies.
func quicken(config *sarama.Config, clientID string) *sarama.Config {
	config.ClientID = clientID
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 100 * time.Millisecond
	config.Consumer.Group.Rebalance.Retry.Backoff = 100 * time.Millisecond
	config.Consumer.Group.Rebalance.Retry.Max = 300 // a new broker creates its offsets topic first
	return config
}

// recorder returns callbacks that keep the group's owners.
func (g *group) recorder() callbacks.Callbacks {
	return callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			g.mu.Lock()
			defer g.mu.Unlock()
			for p := range callbacks.Each(a.Added) {
				if other, held := g.owners[p]; held {
					g.Errorf("%s got %v while %s has it, want one owner", a.Member, p, other.member)
				}
				g.owners[p] = owner{member: a.Member, generation: a.Generation}
			}
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			g.mu.Lock()
			defer g.mu.Unlock()
			for p := range callbacks.Each(r.Removed) {
				delete(g.owners, p)
			}
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			g.Errorf("%s got OnLost with %v, want OnRevoke", l.Member, l.Err)
			return nil
		},
	}
}

// settle waits until so many members own all partitions, and returns them.
func (g *group) settle(members, partitions int) (owners map[strategy.TopicPartition]owner) {
	g.Helper()
	g.await("the members share all partitions", func() bool {
		owners = maps.Clone(g.owners)
		distinct := map[owner]bool{}
		for _, o := range owners {
			distinct[o] = true
		}
		return len(owners) == partitions && len(distinct) == members
	})
	return owners
}

// produce writes so many records to each partition of the first topic.
func (g *group) produce(partitions int32, records int) {
	for p := range partitions {
		g.cluster.Client().Produce(g, g.name, p, slices.Repeat([]string{"x"}, records)...)
	}
}
