package loadreport

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// surveyInterval is how often the number of members that the group needs is
	// estimated.
	surveyInterval = 5 * time.Second
	// sharedSlowdown is a threshold for the members' median slowdown factor.
	// Beyond it, the slowdown probably has a common cause, such as a slow
	// database.
	sharedSlowdown = 1.5
	// maxRise limits how fast the estimated number of needed members may grow.
	// At the same traffic, an estimate is at most maxRise times the higher of
	// two recent estimates. The limit gives members a few seconds to
	// distinguish a slowdown from records that take more work. firstCounts is
	// the number of initial estimates that have no such limit.
	firstCounts, maxRise = 4, 1.1
)

// A census estimates how many members a group needs.
type census struct {
	needed float64
	at     time.Time
	// perRecord holds the last two estimates of the members needed, each
	// divided by the record arrival rate. Estimates made while handlers are
	// slowed down are left out. Two values are kept because the start of a
	// slowdown may already have inflated the later estimate.
	perRecord [2]float64
	counts    int
}

// count updates the number of members needed. While most members are slowed
// down, their usual speed is only a guess, so only a higher arrival rate can
// raise the number.
func (c *census) count(s *workload.Survey) {
	model, arrivals := s.Model(), 0.0
	for _, r := range s.Reports {
		arrivals += r.Arrivals
	}
	c.needed, c.at = model.MembersNeeded(), time.Now()
	if c.counts++; c.counts > firstCounts && c.perRecord[1] > 0 {
		c.needed = max(1, min(c.needed, maxRise*slices.Max(c.perRecord[:])*arrivals))
	}
	if model.Typical().Slowdown < sharedSlowdown && arrivals > 0 {
		c.perRecord = [2]float64{c.perRecord[1], c.needed / arrivals}
	} else if c.perRecord[0] > 0 {
		c.needed = max(1, min(c.needed, c.perRecord[0]*arrivals))
	}
}

// survey estimates how many members the group needs. Only the owner of the
// group's first partition does this, because it requires reading all load
// reports.
func (r *Reporter) survey(ctx context.Context, owned []strategy.TopicPartition) error {
	subscribed := r.opts.Topics.Subscribed()
	first := slices.IndexFunc(subscribed, func(topic string) bool {
		return r.opts.Topics.Exists(strategy.TopicPartition{Topic: topic})
	})
	if first < 0 || !slices.Contains(owned, strategy.TopicPartition{Topic: subscribed[first]}) {
		r.census = census{}
		return nil
	}
	if time.Since(r.census.at) < surveyInterval && !r.failing {
		return nil
	}
	reports, err := r.opts.Store.ReadAll(ctx)
	if s := workload.NewSurvey(reports, nil, time.Now()); len(s.Reports) > 0 {
		r.census.count(s)
	} else {
		r.census.needed = 0
	}
	return err
}
