//go:build kafka

package consumer_test

import (
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// TestKafka checks on a real broker that plain Sarama members keep their
// partitions where possible. All other tests on real brokers are in
// internal/suites/realbrokers.
func TestKafka(t *testing.T) {
	t.Run("balance strategy", func(t *testing.T) {
		cluster := kafkatest.Start(t, kafkatest.Config{})
		cluster.Client().Create(t, "t", 12)

		for _, assignor := range []strategy.Assignor{sticky.Assignor{}, strategy.Cooperative(sticky.Assignor{})} {
			t.Run(assignor.Name(), func(t *testing.T) {
				history := joinAndLeave(t, cluster.Addrs(), strategiesOf(assignor))

				// The next subtest reuses the group name.
				history.a.leave()
				history.c.leave()

				history.wantSticky(t)
				if strategy.ProtocolOf(assignor) == strategy.ProtocolCooperative {
					history.wantUninterrupted(t)
				}
			})
		}
	})
}
