package loadreport

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// surveyInterval is the time between two counts of the members needed.
	surveyInterval = 5 * time.Second
	// sharedSlowdown is the median slowdown that points to a common cause.
	sharedSlowdown = 1.5
	// After firstCounts surveys, the members needed per record rise by at most
	// a factor of maxRise per survey. Members need a few seconds to tell a
	// slowdown from costlier records.
	firstCounts, maxRise = 4, 1.1
)

// A census is the count of the members that a group needs.
type census struct {
	needed float64
	at     time.Time
	// perRecord has the last two counts without a slowdown, divided by the arrivals.
	// The later one may already show a slowdown's beginning.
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

// survey counts the members that the group needs. That reads all reports, so only
// the owner of the group's first partition does it.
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
