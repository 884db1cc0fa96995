package stored

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// ErrTooMany means that [Recent] stopped at its limit.
var ErrTooMany = errors.New("too many records")

// Activity is what a group has recently written to [grouplog.Topic].
type Activity struct {
	Rebalances int // generations or group epochs

	generation  int32
	members     int             // of the last classic generation
	growth      int             // members gained minus members lost
	cooperative bool            // a join takes two generations
	seen        map[string]bool // members of the consumer protocol
	commits     map[strategy.TopicPartition]*commits
}

// commits has the last three times at which a partition's offset changed.
type commits struct {
	offset int64
	times  [3]time.Time
}

// Recent returns the activity of groups since a time. After limit records it
// returns what it has, with [ErrTooMany]. Other errors are those of [Read].
func Recent(
	ctx context.Context, client *connect.Client, groups []string, since time.Time, limit int,
) (map[string]*Activity, error) {
	all, err := client.Partitions(grouplog.Topic)
	if err != nil {
		return nil, client.Explain(err, ReadACL)
	}
	activity := map[string]*Activity{}
	var partitions []int32
	for _, name := range groups {
		activity[name] = &Activity{}
		partitions = append(partitions, grouplog.Partition(name, int32(len(all))))
	}
	slices.Sort(partitions)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	recent := consumer.Range{
		Partitions: slices.Compact(partitions), From: callbacks.Start{From: callbacks.FromTimestamp, Time: since},
	}
	records := 0
	// An open transaction would hide all that follows it from a reader of committed records.
	_, err = read(ctx, client, recent, sarama.ReadUncommitted, func(e *Entry) {
		if records++; records > limit {
			stop(ErrTooMany)
		} else if a := activity[e.Record.Group]; a != nil && e.Err == nil {
			a.Add(e)
		}
	})
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return activity, err
}

// Add takes in the group's next record.
func (a *Activity) Add(e *Entry) {
	if a.seen == nil {
		a.seen, a.commits = map[string]bool{}, map[strategy.TopicPartition]*commits{}
	}
	switch r := &e.Record; {
	case r.Commit != nil:
		c := a.commits[r.At]
		if c == nil {
			c = &commits{offset: -1}
			a.commits[r.At] = c
		}
		if c.offset != r.Commit.Offset {
			c.offset, c.times = r.Commit.Offset, [3]time.Time{c.times[1], c.times[2], e.Time}
		}
	case r.State != nil && r.State.Generation != a.generation: // a static member's restart repeats the generation
		if a.Rebalances++; a.Rebalances > 1 {
			a.growth += len(r.State.Members) - a.members
		}
		a.generation, a.members = r.State.Generation, len(r.State.Members)
		a.cooperative = a.cooperative || strings.HasPrefix(r.State.Protocol, "cooperative-")
	case r.Kind == grouplog.ConsumerGroup && !r.Deleted:
		a.Rebalances++
	case r.Kind == grouplog.ConsumerMember && r.Deleted:
		a.growth--
		delete(a.seen, r.Member)
	case r.Kind == grouplog.ConsumerMember && !a.seen[r.Member]:
		a.growth++
		a.seen[r.Member] = true
	}
}

// Churn counts the rebalances that a change in the group's size does not explain.
func (a *Activity) Churn() int {
	if a.cooperative && a.growth > 0 {
		return a.Rebalances - 2*a.growth
	}
	return a.Rebalances - max(a.growth, -a.growth)
}

// Overdue returns when a partition's offset will have stood for twice its usual
// interval, or now if that is unknown. Kafka Streams, for one, commits only every
// 30 seconds. An offset that is not in the history is taken to be new.
func (a *Activity) Overdue(p strategy.TopicPartition, offset int64, now time.Time) time.Time {
	c := a.commits[p]
	if c == nil || c.times[1].IsZero() {
		return now
	}
	interval := min(c.times[1].Sub(c.times[0]), c.times[2].Sub(c.times[1]))
	if c.offset == offset {
		now = c.times[2]
	}
	return now.Add(2 * interval)
}
