//go:build kafka

package libraries

import (
	"context"
	"slices"
	"sync"

	"github.com/IBM/sarama"
	"gocloud.dev/pubsub"
	"gocloud.dev/pubsub/kafkapubsub"
)

// receive starts a subscription, and notes the partitions of its records.
func (g *group) receive(name string, from map[int32]bool) *pubsub.Subscription {
	config := quicken(kafkapubsub.MinimalConfig(), name)
	subscription, stop, err := OpenSubscription(modulo, g.cluster.Addrs(), config, g.name, []string{g.name})
	g.must(err)

	var reading sync.WaitGroup
	reading.Go(func() {
		for {
			m, err := subscription.Receive(g.Context())
			if err != nil {
				return
			}

			var record *sarama.ConsumerMessage
			m.As(&record)
			g.mu.Lock()
			from[record.Partition] = true
			g.mu.Unlock()
			m.Ack()
		}
	})
	g.Cleanup(func() {
		reading.Wait()
		g.must(stop(context.Background()))
	})
	return subscription
}

// awaitSession returns a subscription's session once it has these partitions.
func (g *group) awaitSession(s *pubsub.Subscription, partitions ...int32) (session sarama.ConsumerGroupSession) {
	g.Helper()
	g.await("the assignor's result applies", func() bool {
		return s.As(&session) && session != nil && slices.Equal(session.Claims()[g.name], partitions)
	})
	return session
}

// In a cooperative session, the CDK would poll a revoked claim without pause.
func cdkStaysEagerAndFollowsTheAssignor(g *group) {
	g.cluster.Client().Create(g, g.name, 4)
	fromA, fromB := map[int32]bool{}, map[int32]bool{}
	a := g.receive("a", fromA)
	first := g.awaitSession(a, 0, 1, 2, 3)

	b := g.receive("b", fromB)
	g.awaitSession(a, 0, 2)
	g.awaitSession(b, 1, 3)
	g.produce(4, 1)

	g.await("each reads its partitions", func() bool { return fromA[0] && fromA[2] && fromB[1] && fromB[3] })
	if first.Context().Err() == nil {
		g.Error("the first session outlives a rebalance, want it ended")
	}
}
