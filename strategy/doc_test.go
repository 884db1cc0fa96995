package strategy_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// This file has the code of the package comment.

func even() strategy.Assignor {
	return strategy.Choose("even", func(c strategy.Choice) *strategy.Member {
		best := cmp.Or(c.Owner, c.Members[0]) // a tie moves nothing
		for _, m := range c.Members {
			if c.Count(m) < c.Count(best) {
				best = m
			}
		}
		return best
	})
}

func TestEven(t *testing.T) { strategytest.Options{Patience: time.Minute}.Run(t, even) }
