package saramagroup_test

import (
	"time"

	"github.com/IBM/sarama"
)

// groupAndConfig returns a new member, and the configuration that it was given.
func (r *rig) groupAndConfig() (sarama.ConsumerGroup, *sarama.Config) {
	var config *sarama.Config
	adjust := r.adjust
	r.adjust = func(c *sarama.Config) {
		config = c
		if adjust != nil {
			adjust(c)
		}
	}
	g := r.group("a")
	r.adjust = adjust
	return g, config
}

var settingsComparisons = map[string]comparison{
	"Offsets.Initial after the constructor": {
		config: fromNewest,
		play: func(r *rig, h *handler) {
			g, config := r.groupAndConfig()
			config.Consumer.Offsets.Initial = sarama.OffsetOldest
			h.consume = takeOne(h)
			r.consume(r.Context(), g, h)
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>",
	},
	"Return.Errors after the constructor": {
		config: func(c *sarama.Config) { c.Consumer.Return.Errors = false },
		play: func(r *rig, h *handler) {
			g, config := r.groupAndConfig()
			config.Consumer.Return.Errors = true
			h.consume = func(session, claim) error { return errBroken }
			r.consume(r.Context(), g, h)
			h.noteError(g, errBroken)
		},
		want: "setup [0]; claim from -2; cleanup [0]; returned <nil>; reported broken",
	},
	"a strategy after the constructor": {
		play: func(r *rig, h *handler) {
			g, config := r.groupAndConfig()
			second := func(member, topic string) (sarama.BalanceStrategyPlan, error) {
				return sarama.BalanceStrategyPlan{member: {topic: {1}}}, nil
			}
			config.Consumer.Group.Rebalance.GroupStrategies[0] = planner{sarama.NewBalanceStrategyRange(), second}
			h.consume = returnAtOnce
			r.consume(r.Context(), g, h)
		},
		more: 1,
		want: "setup [1]; claim from -2; cleanup [1]; returned <nil>",
		but:  []string{"assignors", "consumer"}, // these modes use no configured strategy
	},
	"function fields do not count as changed": {
		config: func(c *sarama.Config) {
			backoff := c.Metadata.Retry.Backoff
			c.Metadata.Retry.BackoffFunc = func(int, int) time.Duration { return backoff }
			c.Consumer.Retry.BackoffFunc = func(int) time.Duration { return backoff }
			c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return nil }
		},
		play: func(r *rig, h *handler) {
			g := r.group("a")
			first := r.cancelInClaim(g)
			second := r.cancelInClaim(g)
			h.note("same member %v", first == second)
		},
		want: "same member true",
	},
}
