package saramagroup_test

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// Sarama's sticky strategy breaks the contract itself; see Assignor.
func TestAssignorFollowsTheContract(t *testing.T) {
	for _, create := range []func() sarama.BalanceStrategy{
		sarama.NewBalanceStrategyRange, sarama.NewBalanceStrategyRoundRobin,
	} {
		t.Run(create().Name(), func(t *testing.T) {
			strategytest.Run(t, func() strategy.Assignor { return saramagroup.Assignor(create(), nil) })
		})
	}
}
