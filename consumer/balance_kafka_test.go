//go:build kafka

package consumer_test

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// On a real broker, plain Sarama members keep their partitions where possible.
func kafkaBalanceStrategy(t *testing.T, c *realCluster) {
	c.Create(t, "t", 12)
	for _, assignor := range []strategy.Assignor{sticky.Assignor{}, strategy.Cooperative(sticky.Assignor{})} {
		t.Run(assignor.Name(), func(t *testing.T) {
			a, b, c, _ := balanceJoinAndLeave(t, c.Addrs(), true, func() sarama.BalanceStrategy { return consumer.BalanceStrategy(assignor) })
			for _, m := range []*balanceMember{a, c, b} {
				m.leave() // the next subtest reuses the group name
			}
			if strategy.ProtocolOf(assignor) == strategy.ProtocolCooperative {
				balanceStaid(t, a, b, c)
			}
		})
	}
}
