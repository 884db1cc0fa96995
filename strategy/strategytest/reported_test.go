package strategytest_test

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

func TestReportedBugs(t *testing.T) {
	tune.Slow(t)
	tune.NoRace(t, "it computes much")
	for _, reported := range reportedBugs {
		t.Run(reported.name, func(t *testing.T) {
			t.Parallel()
			options := strategytest.Options{Patience: time.Minute}
			if reported.endless {
				options.Patience = time.Second
			}

			faulty, _ := messages(options, func() strategy.Assignor { return reported.make(true) })
			twin, err := messages(strategytest.Options{Patience: time.Minute},
				func() strategy.Assignor { return reported.make(false) })

			if err != nil {
				t.Errorf("the twin: %v, want no fault", err)
			}
			onlyWithBug := strings.Contains(faulty, reported.says) && !strings.Contains(twin, reported.says)
			if reported.says != "" && !onlyWithBug {
				t.Errorf("%s: messages = %q, and for the twin %q; want %q only with the bug",
					reported.source, faulty, twin, reported.says)
			}
		})
	}
}

// messages returns the notes and the faults as text, and the faults.
func messages(options strategytest.Options, newAssignor func() strategy.Assignor) (string, error) {
	var text strings.Builder
	options.Notes = &text
	err := options.Check(newAssignor)
	if err != nil {
		text.WriteString(err.Error())
	}
	return text.String(), err
}

// reportedBugs lists mistakes that were reported in real assignors. Each is
// rewritten as a small assignor, which is correct if bug is false.
var reportedBugs = []struct {
	name   string                           // the mistake, in a few plain words
	source string                           // the thread's URL or ticket
	make   func(bug bool) strategy.Assignor // a new instance
	// says is a part of the fault or note. It is "" for a bug that only costs
	// moves or locality, which the checks do not judge.
	says    string
	endless bool
}{
	{
		name:   "the search for a subscriber runs past the last member",
		source: "https://github.com/confluentinc/librdkafka/issues/2121",
		make:   searchPastEnd,
		says:   "index out of range",
	},
	{
		name:    "the cursor wraps at the number of subscribers",
		source:  "https://github.com/confluentinc/librdkafka/issues/3159",
		make:    wrapTooEarly,
		says:    "does not return",
		endless: true,
	},
	{
		name:   "only the leader's topics are assigned",
		source: "https://github.com/tulios/kafkajs/issues/1040",
		make:   leaderTopicsOnly,
		says:   "has no owner",
	},
	{
		name:   "all members are taken to have the same subscription",
		source: "https://github.com/zendesk/ruby-kafka/pull/903",
		make:   ignoreSubscriptions,
		says:   "does not subscribe",
	},
	{
		name:   "round robin starts again for each topic",
		source: "https://github.com/tulios/kafkajs/pull/635",
		make:   restartEachTopic,
		says:   "on t=1,u=1",
	},
	{
		name:   "partitions are divided among zero members",
		source: "https://github.com/wvanbergen/kafka/issues/60",
		make:   divideByNoMembers,
		says:   "divide by zero",
	},
	{
		name:   "range orders the members differently for each topic",
		source: "https://github.com/IBM/sarama/issues/2243",
		make:   orderByTopicHash,
		says:   "static members get new ids",
	},
	{
		name:   "the first member of the newest generation loses its claims",
		source: "https://github.com/apache/kafka/pull/8777",
		make:   forgetNewestClaims,
	},
	{
		name:   "racks are matched against topics that are not co-partitioned",
		source: "https://github.com/apache/kafka/pull/13539",
		make:   matchUnrelatedRacks,
	},
	{
		name:   "a partition that moves to a better rack is not withheld",
		source: "https://github.com/apache/kafka/pull/13965",
		make:   func(bug bool) strategy.Assignor { return rackMoves{bug: bug} },
		says:   "is still owned by",
	},
}

// A fillOwners is an eager assignor that sets the owner of each partition.
type fillOwners func(ctx context.Context, t *strategy.Table, owner []int32)

func (fillOwners) Name() string { return "reported" }

func (fill fillOwners) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owner := t.Unowned()
	fill(ctx, t, owner)
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	return t.Assignment(owner), nil
}

// eachReadable calls visit for each partition that has a reader, until ctx is
// done.
func eachReadable(ctx context.Context, t *strategy.Table, visit func(i, topic int, readers []int32)) {
	for i := 0; i < t.Len() && ctx.Err() == nil; i++ {
		topic, _ := t.Locate(i)
		if readers := t.Readers(topic); len(readers) > 0 {
			visit(i, topic, readers)
		}
	}
}

// leastLoaded returns the first of the members with the lowest count.
func leastLoaded(members []int32, counts []int) int32 {
	return slices.MinFunc(members, func(a, b int32) int { return counts[a] - counts[b] })
}

// hasReplicaNear reports whether a partition has a replica in a member's rack.
func hasReplicaNear(t *strategy.Table, member int32, topic, partition int) bool {
	racks := t.Group.Topics[topic].Racks
	return partition < len(racks) && slices.Contains(racks[partition], t.Group.Members[member].Rack)
}

// fillRanges gives each member a contiguous range of a topic's partitions.
func fillRanges(t *strategy.Table, owner []int32, topic int, members []int32) {
	size := int(t.Group.Topics[topic].Partitions)
	quota := size / len(members)
	next := t.Base(topic)
	for place, member := range members {
		count := quota
		if place < size%len(members) {
			count++
		}
		for range count {
			owner[next] = member
			next++
		}
	}
}

func searchPastEnd(bug bool) strategy.Assignor {
	return fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		members := t.Group.Members
		next := 0
		eachReadable(ctx, t, func(i, topic int, _ []int32) {
			for !slices.Contains(members[next].Topics, t.Group.Topics[topic].Name) {
				next++
				if !bug {
					next %= len(members)
				}
			}
			owner[i] = int32(next)
			next = (next + 1) % len(members)
		})
	})
}

func wrapTooEarly(bug bool) strategy.Assignor {
	return fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		cursor := -1
		eachReadable(ctx, t, func(i, topic int, readers []int32) {
			wrap := len(t.Group.Members)
			if bug {
				wrap = len(readers)
			}

			cursor = (cursor + 1) % wrap
			for !t.Subscribed(cursor, topic) && ctx.Err() == nil {
				cursor = (cursor + 1) % wrap
			}
			owner[i] = int32(cursor)
		})
	})
}

func leaderTopicsOnly(bug bool) strategy.Assignor {
	return fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		// A real group always has a leader. If none is named, the first member
		// stands in.
		leader := slices.IndexFunc(t.Group.Members, func(m strategy.Member) bool { return m.ID == t.Group.Leader })
		leader = max(leader, 0)

		eachReadable(ctx, t, func(i, topic int, readers []int32) {
			if bug && !t.Subscribed(leader, topic) {
				return
			}
			owner[i] = readers[i%len(readers)]
		})
	})
}

func ignoreSubscriptions(bug bool) strategy.Assignor {
	return fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		eachReadable(ctx, t, func(i, _ int, readers []int32) {
			owner[i] = readers[i%len(readers)]
			if bug {
				owner[i] = int32(i % len(t.Group.Members))
			}
		})
	})
}

func restartEachTopic(bug bool) strategy.Assignor {
	return fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		eachReadable(ctx, t, func(i, topic int, readers []int32) {
			turn := i
			if bug {
				turn -= t.Base(topic)
			}
			owner[i] = readers[turn%len(readers)]
		})
	})
}

func divideByNoMembers(bug bool) strategy.Assignor {
	return fillOwners(func(_ context.Context, t *strategy.Table, owner []int32) {
		for topic := range t.Group.Topics {
			if readers := t.Readers(topic); bug || len(readers) > 0 {
				fillRanges(t, owner, topic, readers)
			}
		}
	})
}

func orderByTopicHash(bug bool) strategy.Assignor {
	return fillOwners(func(_ context.Context, t *strategy.Table, owner []int32) {
		for topic, about := range t.Group.Topics {
			readers := slices.Clone(t.Readers(topic))
			if len(readers) == 0 {
				continue
			}

			if bug {
				hash := func(m int32) uint32 { return crc32.ChecksumIEEE([]byte(about.Name + t.Group.Members[m].ID)) }
				slices.SortStableFunc(readers, func(a, b int32) int { return cmp.Compare(hash(a), hash(b)) })
			}
			fillRanges(t, owner, topic, readers)
		}
	})
}

// forgetNewestClaims is sticky for the members of the newest generation.
func forgetNewestClaims(bug bool) strategy.Assignor {
	return fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		current := map[int]bool{}
		newest := int32(-1)
		for m, member := range t.Group.Members {
			current[m] = member.Generation >= newest
			if member.Generation > newest {
				newest = member.Generation
				clear(current)
				current[m] = !bug
			}
		}

		counts := make([]int, len(t.Group.Members))
		eachReadable(ctx, t, func(i, _ int, readers []int32) {
			if keeper := t.Keeper(i); current[keeper] && slices.Contains(readers, int32(keeper)) {
				owner[i] = int32(keeper)
				counts[keeper]++
			}
		})
		placeAndBalance(ctx, t, owner, counts)
	})
}

// placeAndBalance gives the unowned partitions to the least loaded readers. It
// then moves partitions for as long as that makes the counts more even.
func placeAndBalance(ctx context.Context, t *strategy.Table, owner []int32, counts []int) {
	eachReadable(ctx, t, func(i, _ int, readers []int32) {
		if owner[i] < 0 {
			owner[i] = leastLoaded(readers, counts)
			counts[owner[i]]++
		}
	})

	for moved := true; moved; {
		moved = false
		eachReadable(ctx, t, func(i, _ int, readers []int32) {
			if least := leastLoaded(readers, counts); counts[owner[i]] > counts[least]+1 {
				counts[owner[i]]--
				counts[least]++
				owner[i] = least
				moved = true
			}
		})
	}
}

// matchUnrelatedRacks keeps topics with the same readers and size
// co-partitioned. Among the least loaded readers, it prefers one that is near a
// replica in all those topics.
func matchUnrelatedRacks(bug bool) strategy.Assignor {
	return fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		byReaders := map[string][]int{}
		for topic := range t.Group.Topics {
			if readers := t.Readers(topic); len(readers) > 0 {
				key := fmt.Sprint(readers)
				byReaders[key] = append(byReaders[key], topic)
			}
		}

		for _, topics := range byReaders {
			bySize := map[int32][]int{}
			for _, topic := range topics {
				size := t.Group.Topics[topic].Partitions
				bySize[size] = append(bySize[size], topic)
			}
			for _, joined := range bySize {
				matched := joined
				if bug {
					matched = topics
				}
				fillJoined(ctx, t, owner, joined, matched)
			}
		}
	})
}

// fillJoined gives each partition number of the joined topics to one reader,
// by the racks of the matched topics. The readers take turns.
func fillJoined(ctx context.Context, t *strategy.Table, owner []int32, joined, matched []int) {
	size := int(t.Group.Topics[joined[0]].Partitions)
	var waiting []int32
	for p := 0; p < size && ctx.Err() == nil; p++ {
		if len(waiting) == 0 {
			waiting = slices.Clone(t.Readers(joined[0]))
		}
		place := slices.IndexFunc(waiting, func(m int32) bool {
			return !slices.ContainsFunc(matched, func(topic int) bool { return !hasReplicaNear(t, m, topic, p) })
		})
		place = max(place, 0)

		for _, topic := range joined {
			owner[t.Base(topic)+p] = waiting[place]
		}
		waiting = slices.Delete(waiting, place, place+1)
	}
}

// rackMoves is a cooperative assignor that prefers readers near a replica, and
// does its own withholding.
type rackMoves struct{ bug bool }

func (rackMoves) Name() string                { return "reported" }
func (rackMoves) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (r rackMoves) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	var withheld []strategy.Unassigned
	fill := fillOwners(func(ctx context.Context, t *strategy.Table, owner []int32) {
		counts := make([]int, len(t.Group.Members))
		eachReadable(ctx, t, func(i, topic int, readers []int32) {
			far := func(m int32) bool { return !hasReplicaNear(t, m, topic, i-t.Base(topic)) }
			near := slices.DeleteFunc(slices.Clone(readers), far)
			if len(near) > 0 {
				readers = near
			}
			chosen := leastLoaded(readers, counts)
			counts[chosen]++

			previous := t.Owner(i)
			if r.bug && previous >= 0 && len(near) > 0 && far(int32(previous)) {
				previous = strategy.NoOwner
			}
			if previous == strategy.NoOwner || previous == int(chosen) {
				owner[i] = chosen
				return
			}

			name := t.Name(i)
			withheld = append(withheld, strategy.Unassigned{
				Topic:     name.Topic,
				Partition: name.Partition,
				Reason:    strategy.ReasonWithheld,
				For:       t.Group.Members[chosen].ID,
			})
		})
	})

	assignment, err := fill.Assign(ctx, g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	assignment.Unassigned = withheld
	return assignment, nil
}
