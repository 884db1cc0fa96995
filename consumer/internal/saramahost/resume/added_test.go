package resume_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

func inEveryHostAndMode(t *testing.T, test func(*program)) {
	t.Run("automatic", func(t *testing.T) { inEveryHost(t, true, test) })
	t.Run("manual", func(t *testing.T) { inEveryHost(t, false, test) })
}

// write adds records of a given age to a partition.
func (p *program) write(topic string, partition int32, records int, age time.Duration) {
	config := sarama.NewConfig()
	config.Producer.Partitioner = sarama.NewManualPartitioner
	for range records {
		record := &sarama.ProducerMessage{Topic: topic, Partition: partition, Timestamp: time.Now().Add(-age)}
		embeddedtest.Send(p.T, p.cluster.Addrs(), config, record)
	}
}

// grow adds partition 2, with three records.
func (p *program) grow(age time.Duration) {
	p.must(embeddedtest.Admin(p.T, p.cluster).CreatePartitions(name, 3, nil, false))
	p.write(name, 2, 3, age)
}

// run starts a session, and returns when its claims are open.
func (p *program) run(
	group sarama.ConsumerGroup, h sarama.ConsumerGroupHandler, topic string, claims int,
) (end func()) {
	p.Helper()
	ctx, cancel := context.WithCancel(p.Context())
	returned := make(chan error, 1)
	go func() { returned <- group.Consume(ctx, []string{topic}, h) }()
	embeddedtest.Eventually(p.T, "the claims are open", func() bool { return len(p.opened) == claims })
	for range claims {
		<-p.opened
	}
	return func() {
		cancel()
		p.must(<-returned)
	}
}

// expectFirst writes one more record, and checks at which offset the handler has
// begun. No other partition may deliver a record.
func (p *program) expectFirst(topic string, partition int32, want, end int64) {
	p.Helper()
	p.write(topic, partition, 1, 0)
	got := []int64{<-p.handled}
	for got[len(got)-1] < end {
		got = append(got, <-p.handled)
	}
	if got[0] != want || int64(len(got)) != end-want+1 {
		p.Errorf("the handler has got the offsets %v, want %d to %d", got, want, end)
	}
}

// The topic grows while the group is stopped.
func TestPartitionThatNoMemberSawAppear(t *testing.T) {
	skip := callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) (err error) {
		for p := range callbacks.Each(a.Added) {
			err = errors.Join(err, a.SetStart(p, callbacks.Start{From: callbacks.FromLatest}))
		}
		return err
	}}

	for story, test := range map[string]struct {
		age       time.Duration
		newGroup  bool
		callbacks callbacks.Callbacks
		setup     func(session)
		want      int64
	}{
		"young records":           {age: 50 * time.Minute, want: 0},
		"old records":             {age: 70 * time.Minute, want: 0},
		"the group has no commit": {newGroup: true, want: 3},
		"OnAssign sets a start":   {callbacks: skip, want: 3},
		"Setup wants new records": {
			setup: func(s session) { s.ResetOffset(name, 2, sarama.OffsetNewest, "") }, want: 3,
		},
	} {
		t.Run(story, func(t *testing.T) {
			inEveryHostAndMode(t, func(p *program) {
				p.callbacks, p.setup = test.callbacks, test.setup
				if !test.newGroup {
					p.commit(0, 5)
					p.commit(1, 5)
				}
				p.grow(test.age)

				group, handler := p.open()
				defer p.run(group, handler, name, 3)()

				p.expectFirst(name, 2, test.want, 3)
			})
		})
	}
}

// A nightly job has read two partitions. The first record of partition 2 is 20
// hours old.
func TestPartitionThatIsAddedWhileTheGroupIsStopped(t *testing.T) {
	const topic = "nightly"
	const (
		before    = 24 * time.Hour
		soonAfter = 19*time.Hour + 10*time.Minute
		longAfter = 18 * time.Hour
	)
	for story, test := range map[string]struct {
		ages   [2]time.Duration // of the last record that the group has committed
		unread int              // records of partition 1
		want   int64
	}{
		"the group has stopped before":         {ages: [2]time.Duration{before, before}, want: 0},
		"the group has stopped soon after":     {ages: [2]time.Duration{before, soonAfter}, unread: 1, want: 0},
		"the topic is idle since soon after":   {ages: [2]time.Duration{before, soonAfter}, want: 3},
		"the group has read on in partition 0": {ages: [2]time.Duration{longAfter, before}, unread: 1, want: 3},
		"the group has read on in partition 1": {ages: [2]time.Duration{before, longAfter}, want: 3},
	} {
		t.Run(story, func(t *testing.T) {
			inEveryHostAndMode(t, func(p *program) {
				p.must(p.cluster.Fake().CreateTopic(topic, 3, nil))
				for partition, age := range test.ages {
					p.write(topic, int32(partition), 2, age)
					p.commitIn(topic, int32(partition), 2)
				}
				p.write(topic, 1, test.unread, time.Hour)
				p.write(topic, 2, 3, 20*time.Hour)
				p.ignored = func(m message) bool { return m.Partition != 2 }

				group, handler := p.open()
				defer p.run(group, handler, topic, 3)()

				p.expectFirst(topic, 2, test.want, 3)
			})
		})
	}
}

// On Redpanda, a transaction begins with a control batch. It takes up an offset,
// and a search by time passes over it. Here the first record stands for it.
func TestAddedPartitionThatBeginsWithAControlBatch(t *testing.T) {
	inEveryHostAndMode(t, func(p *program) {
		p.commit(0, 5)
		p.commit(1, 5)
		p.grow(0)
		faultnet.Through(p.config).SetEdit(func(x *faultnet.Exchange) {
			if x.Request.Key() != kmsg.ListOffsets.Int16() {
				return
			}
			found := x.Forward().(*kmsg.ListOffsetsResponse).Topics[0].Partitions
			for i := range found {
				if found[i].Timestamp >= 0 {
					found[i].Offset = max(found[i].Offset, 1)
				}
			}
		})

		group, handler := p.open()
		defer p.run(group, handler, name, 3)()
		p.write(name, 2, 1, 0)

		if got := <-p.handled; got > 1 {
			p.Errorf("the handler has begun at offset %d, want the transaction's first record at 1", got)
		}
	})
}

// Topics grow only at their end, so partition 0 cannot be younger than partition 1.
func TestPartitionBelowAllCommitsIsNotAdded(t *testing.T) {
	inEveryHostAndMode(t, func(p *program) {
		p.grow(0)
		p.commit(2, 3)
		p.must(p.cluster.Fake().DeleteRecords(name, 2, 3))

		group, handler := p.open()
		defer p.run(group, handler, name, 3)()

		p.expectFirst(name, 1, 5, 5)
	})
}

// The records carry old times, and the topic has been too quiet for a commit.
func TestPartitionThatTheMemberSawAppear(t *testing.T) {
	inEveryHostAndMode(t, func(p *program) {
		p.config.Metadata.RefreshFrequency = 100 * time.Millisecond
		group, handler := p.open()
		p.run(group, handler, name, 2)()
		p.grow(24 * time.Hour)

		// Each new partition can end a session.
		go func() {
			for p.Context().Err() == nil && group.Consume(p.Context(), []string{name}, handler) == nil {
			}
		}()

		p.expectFirst(name, 2, 0, 3)
	})
}

func TestTopicThatTheMemberSawAppear(t *testing.T) {
	const topic = "late"
	for story, test := range map[string]struct {
		handle func(session, message) error
		want   []int64 // commits at the end
	}{
		"the program commits":       {handle: markAndCommit, want: []int64{5}},
		"the program never commits": {handle: func(session, message) error { return nil }},
	} {
		t.Run(story, func(t *testing.T) {
			// An attachment does not see the errors of Consume.
			inHosts(t, []string{"saramagroup", "constructor"}, true, func(p *program) {
				p.handle = test.handle
				p.config.Metadata.AllowAutoTopicCreation = false
				p.config.Metadata.Retry.Max = 0
				group, handler := p.open()
				err := group.Consume(p.Context(), []string{topic}, handler)
				if !errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
					p.Fatalf("Consume() = %v, want an unknown topic", err)
				}
				p.must(p.cluster.Fake().CreateTopic(topic, 1, nil))
				p.write(topic, 0, 3, 24*time.Hour)

				end := p.run(group, handler, topic, 1)
				p.expectFirst(topic, 0, 0, 3)
				end()

				// The next session repeats no record.
				end = p.run(group, handler, topic, 1)
				p.expectFirst(topic, 0, 4, 4)
				end()

				p.must(group.Close())
				var got []int64
				if info := p.cluster.Fake().GroupInfo(name); info != nil {
					for _, commit := range info.Commits[topic] {
						got = append(got, commit.Offset)
					}
				}
				if !slices.Equal(got, test.want) {
					p.Errorf("commits = %v, want %v", got, test.want)
				}
			})
		})
	}
}

// Partition 0 starts before its commit, and the handler commits it in
// transactions.
func TestStartFromOnAssignUndoesNoTransaction(t *testing.T) {
	inEveryHost(t, true, func(p *program) {
		p.commit(0, 5)
		p.commit(1, 5)
		p.handle = p.commitInTransaction
		p.callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			first := slices.Collect(callbacks.Each(a.Added))[0]
			return a.SetStart(first, callbacks.Start{From: callbacks.FromOffset, Offset: 4})
		}}

		stop := p.start()
		<-p.handled
		stop()

		p.expectCommits(5, 5)
	})
}

// The handler commits in transactions, and calls Commit at the session's end.
func TestStartOfAnAddedPartitionUndoesNoTransaction(t *testing.T) {
	inEveryHostAndMode(t, func(p *program) {
		p.commit(0, 5)
		p.commit(1, 5)
		var last session
		p.setup = func(s session) { last = s }
		p.handle = p.commitInTransaction
		group, handler := p.open()
		p.run(group, handler, name, 2)()
		p.must(group.Close())
		p.grow(0)

		group, handler = p.open()
		end := p.run(group, handler, name, 3)
		p.expectFirst(name, 2, 0, 3)
		last.Commit()
		end()

		if got := p.cluster.Fake().GroupInfo(name).Commits[name][2].Offset; got != 4 {
			p.Errorf("the commit of the added partition = %d, want 4", got)
		}
	})
}

// A lastOnly assigns only partition 2, as if other members had the rest.
type lastOnly struct{ sarama.BalanceStrategy }

func (s lastOnly) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, _ map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	plan := sarama.BalanceStrategyPlan{}
	for id := range members {
		plan.Add(id, name, 2)
	}
	return plan, nil
}

func (lastOnly) Name() string { return "last-only" }

// The other members of a new group have been quicker to store their start
// offsets.
func TestCommitsOfOthersInTheFirstGenerationProveNothing(t *testing.T) {
	inEveryHostAndMode(t, func(p *program) {
		p.config.Consumer.Group.Rebalance.Strategy = lastOnly{sarama.NewBalanceStrategyRange()}
		p.grow(0)
		p.commit(0, 5)

		group, handler := p.open()
		defer p.run(group, handler, name, 1)()

		p.expectFirst(name, 2, 3, 3)
	})
}
