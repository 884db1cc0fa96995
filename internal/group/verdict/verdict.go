// Package verdict decides which figures of an assignment are known. Tables and
// assertions share it, so that they agree.
package verdict

import (
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// A Verdict holds a strategy's own figures for a step or a run.
type Verdict struct {
	strategy.PolicyMetrics
	// Unassigned counts the partitions that the strategy left without an owner,
	// and Withheld those that only wait for the next cooperative round.
	Unassigned, Withheld int
	// Intended counts those that it means to leave unread. They are no fault,
	// so Unassigned leaves them out.
	Intended int
	// Plain is true if the figures are those that all strategies share.
	Plain bool
}

// Of returns the verdict on metrics, which count withheld and intended
// partitions as unassigned. [OfAssignment] tells them apart.
func Of(m *strategy.Metrics) Verdict {
	shared := *m
	shared.Policy = strategy.PolicyMetrics{}
	own := OwnMetrics(m)
	return Verdict{PolicyMetrics: own, Unassigned: m.Unassigned, Plain: own == OwnMetrics(&shared)}
}

// OfAssignment returns the verdict on an assignment with the metrics m.
func OfAssignment(m *strategy.Metrics, a *strategy.Assignment) Verdict {
	v := Of(m)
	for _, u := range a.Unassigned {
		switch {
		case v.Unassigned == 0:
		case u.Reason == strategy.ReasonWithheld:
			v.Unassigned--
			v.Withheld++
		case u.Intended:
			v.Unassigned--
			v.Intended++
		}
	}
	return v
}

// Sound reports whether every partition has, or waits for, an owner that the
// policy allows, unless it is meant to stay unread. Nothing about an unsound
// result counts as good.
func (v Verdict) Sound() bool { return v.Unassigned == 0 && v.Violations == 0 }

// Even reports whether the balance is the best that the policy allows.
func (v Verdict) Even() bool { return v.HasRegret() && v.Known && v.Regret == 0 }

// HasRegret reports whether Regret may be shown. Unless Known is set, it is an
// upper bound.
func (v Verdict) HasRegret() bool { return v.Sound() && v.Withheld == 0 && (v.Known || v.Plain) }

// Frugal reports whether the result is sound and has no needless move. Meeting
// a lower bound proves that too.
func (v Verdict) Frugal() bool {
	return v.Sound() && v.Excess == 0 && v.Balances != strategy.BalancesUnknown && v.Balances != strategy.BalancesLoad
}

// HasExcess reports whether Excess is exact.
func (v Verdict) HasExcess() bool { return !v.Bound || v.Frugal() }

// Wasteful reports whether some moves are known to be needless.
func (v Verdict) Wasteful() bool { return !v.Bound && v.Excess > 0 }

// WhyUnknown says why a sound result has no regret.
func (v Verdict) WhyUnknown() string {
	if v.Withheld > 0 {
		return fmt.Sprintf("%d withheld for the next round", v.Withheld)
	}
	switch v.Balances {
	case strategy.BalancesUnknown:
		return "what it balances is not known"
	case strategy.BalancesLoad:
		return "it follows measured load"
	case strategy.BalancesClasses:
		return "the optimum for its classes is not known, as when a topic lacks their signal"
	}
	return "its own optimum is not known"
}
