//go:build kafka

package consumer_test

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// TestKafka reruns this package's test bodies on a real broker. All other tests
// on real brokers are in internal/suites/realbrokers.
func TestKafka(t *testing.T) { t.Run("balance strategy", kafkaBalanceStrategy) }

// On a real broker, plain Sarama members keep their partitions where possible.
func kafkaBalanceStrategy(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Config{})
	c.Client().Create(t, "t", 12)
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
