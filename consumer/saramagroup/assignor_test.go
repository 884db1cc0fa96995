package saramagroup_test

import (
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// Sarama's other strategies break the contract themselves; see Assignor.
func TestAssignorFollowsTheContract(t *testing.T) {
	checks := strategytest.Options{Patience: time.Minute}
	checks.Run(t, func() strategy.Assignor { return saramagroup.Assignor(sarama.NewBalanceStrategyRange(), nil) })
}
