package host

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// Each partition's owner writes a load report, with measurements of the
// partition and of its own speed. The leader reads them all, and derives the
// load signals; see package workload.

const (
	// A slow member without partitions cannot be measured, so its assumed speed
	// doubles periodically. The period starts at firstRetry. It doubles, up
	// to maxRetry, each time the member loses its partitions again.
	firstRetry, maxRetry = 20 * time.Second, 10 * time.Minute
	// settleTime is how long members may take to notice, in their reports, that
	// they have lost partitions.
	settleTime = 3 * time.Second
)

// SettledTopics returns the topics that the leader measures, or nil soon after
// an assignment. Until then, a member may still write its reports for
// partitions that it has lost.
func (c *Collector) SettledTopics() []strategy.Topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.assignedAt) < settleTime {
		return nil
	}
	return c.scope.Topics
}

// A slowMember is the last reported load of a member that was clearly slower
// than usual. A member without partitions cannot write reports, and would
// otherwise look like a new member and get a full share again.
type slowMember struct {
	workload.Member
	at     time.Time     // when a report from the member was last seen
	absent bool          // it has stopped reporting, and retry has doubled for that
	retry  time.Duration // the time in which its assumed speed doubles
}

// loadSignals returns the scope's signals that come from load reports.
func (c *Collector) loadSignals(scope *signals.Scope) []string {
	return slices.DeleteFunc(slices.Concat(scope.OfPartitions, scope.OfMembers), func(name string) bool {
		return c.custom[name] != nil || !workload.IsSignal(name)
	})
}

// readLoad starts a read of the load reports, unless one is running or ctx has
// ended. It returns a channel that is closed when that read ends, or nil if
// there is none.
//
// A read may outlast its measurement. An overloaded leader reads slowly, and
// would otherwise lose the reports just when it needs them.
func (c *Collector) readLoad(ctx context.Context) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reading == nil && ctx.Err() == nil {
		done := make(chan struct{})
		c.reading = done
		c.working.Go(func() {
			defer close(done)
			c.measureLoad(ctx, done)
		})
	}
	return c.reading
}

// measureLoad reads the members' reports, and derives the load signals from
// them. It uses the scope that applies after the read, because a rebalance may
// have changed it meanwhile. read is this call's value of c.reading.
func (c *Collector) measureLoad(ctx context.Context, read chan struct{}) {
	ctx, cancel := withTimeout(ctx, max(c.opts.Signals.Timeout, longestMeasurement))
	defer cancel()
	reports, err := c.opts.LoadReports(ctx)

	var names []string
	c.update(func() {
		if c.reading != read { // measuring has stopped
			return
		}
		c.reading = nil
		names = c.loadSignals(&c.scope)
		if reports == nil { // the earlier values stay until they are too old
			return
		}

		// Apply writes the signals into a group, so it gets a copy of the
		// scope.
		survey := workload.NewSurvey(reports, c.scope.Members, time.Now())
		g := &strategy.Group{Topics: slices.Clone(c.scope.Topics), Members: slices.Clone(c.scope.Members)}
		c.addSlowMembers(survey, g.Members)
		survey.Apply(g)
		err = errors.Join(err, c.storeLoad(g, names))
	})

	for _, name := range names {
		c.report(ctx, name, err)
	}
}

// addSlowMembers adds to s the last known load of slow members that have
// stopped reporting. It gradually raises their assumed speed, until the
// assignor gives them partitions again. It forgets members that have recovered
// or left. The caller holds c.mu.
func (c *Collector) addSlowMembers(s *workload.Survey, members []strategy.Member) {
	now := time.Now()
	slowMembers := make(map[workload.Writer]slowMember, len(members))
	for i := range members {
		// A static member keeps this key when it restarts.
		w := workload.WriterOf(members[i].ID, members[i].InstanceID)
		last := c.slowMembers[w]
		m, reports := s.Members[w]
		switch {
		case reports && m.Slowdown < workload.ClearlySlower: // it is healthy
			continue
		case reports: // it is slow; keep retry, so that a repeated loss of its partitions doubles that
			last = slowMember{Member: m, at: now, retry: last.retry}
		case last.at.IsZero(): // it is silent, but was not slow
			continue
		default: // it was slow, and is silent now
			if !last.absent {
				last.absent = true
				last.retry = min(maxRetry, max(firstRetry, 2*last.retry))
			}
			s.Members[w] = last.Recovering(now.Sub(last.at).Seconds() / last.retry.Seconds())
		}
		slowMembers[w] = last
	}

	c.slowMembers = slowMembers
}

// storeLoad copies the named signals from g's topics and members to the store.
// The caller holds c.mu.
func (c *Collector) storeLoad(g *strategy.Group, names []string) error {
	var errs []error
	for _, name := range names {
		byTopic, byMember := map[string][]float64{}, map[string]float64{}
		for i := range g.Topics {
			byTopic[g.Topics[i].Name] = g.Topics[i].Signals[name]
		}
		for i := range g.Members {
			byMember[g.Members[i].ID] = g.Members[i].Signals[name]
		}
		// A signal applies to either topics or members. Store it for both; the
		// store ignores the kind that does not apply.
		errs = append(errs, c.store.PutTopics(c.now(), name, byTopic), c.store.PutMembers(c.now(), name, byMember))
	}
	return errors.Join(errs...)
}

func hasSlowedDown(m strategy.Member) bool {
	return m.Signals[strategy.SignalLoadSlowdown] >= workload.ClearlySlower
}

// highestLag returns the highest total lag of the partitions that one member
// owns, or 0 if lag is not measured. If that grows much, [signals.Trigger]
// allows the next rebalance sooner.
func highestLag(g *strategy.Group) (highest float64) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return 0
	}

	lags := make([]float64, len(g.Members))
	for topic := range t.Group.Topics {
		for p, lag := range t.Group.Topics[topic].Signals[strategy.SignalLag] {
			if m := t.Keeper(t.Base(topic) + p); m >= 0 {
				lags[m] += lag
				highest = max(highest, lags[m])
			}
		}
	}
	return highest
}
