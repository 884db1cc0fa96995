package saramawrap_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

type (
	session = sarama.ConsumerGroupSession
	message = *sarama.ConsumerMessage
)

// A newcomer is a program with OffsetNewest, Sarama's default. Its session ends
// when it has handled one record.
type newcomer struct {
	*rig
	config *sarama.Config
	group  sarama.ConsumerGroup
	opened sync.WaitGroup // the session's claims
	handle func(session, message) error
}

func (r *rig) newcomer(autoCommit bool) *newcomer {
	n := &newcomer{rig: r, config: r.config()}
	n.config.Consumer.Offsets.Initial = sarama.OffsetNewest
	n.config.Consumer.Offsets.AutoCommit.Enable = autoCommit
	n.config.Consumer.Return.Errors = true
	return n
}

func (*newcomer) Setup(session) error   { return nil }
func (*newcomer) Cleanup(session) error { return nil }

func (n *newcomer) ConsumeClaim(s session, claim sarama.ConsumerGroupClaim) error {
	n.opened.Done()
	if m, open := <-claim.Messages(); open {
		return n.handle(s, m)
	}
	return s.Context().Err()
}

// run runs a session, in which a partition gets a record.
func (n *newcomer) run(partition int32, handle func(session, message) error) {
	n.Helper()
	if n.group == nil {
		var err error
		options := saramawrap.Options{Logger: slog.New(slog.NewTextHandler(n.Output(), nil))}
		n.group, err = options.NewConsumerGroup(n.addrs, n.name, n.config)
		n.must(err)
		n.T.Cleanup(func() { _ = n.group.Close() })
	}
	n.handle = handle
	n.opened.Add(n.partitions)
	returned := make(chan error)
	go func() { returned <- n.group.Consume(n.Context(), []string{n.name}, n) }()

	n.opened.Wait()
	embeddedtest.Produce(n.T, n.cluster, n.name, partition, 1)
	n.must(<-returned)
}

func (r *rig) expectCommits(want ...int64) {
	r.Helper()
	for partition, offset := range want {
		if got := r.committed(int32(partition)).Offset; got != offset {
			r.Errorf("the commit of partition %d = %d, want %d", partition, got, offset)
		}
	}
}

func fail(session, message) error   { return errStore }
func ignore(session, message) error { return nil }

func mark(s session, m message) error {
	s.MarkMessage(m, "")
	return nil
}

// A program may exit as soon as it gets the error.
func TestStartsAreStoredBeforeTheErrorIsReported(t *testing.T) {
	r := newRig(t, 2, 5)
	n := r.newcomer(true)
	var checking sync.WaitGroup

	n.run(0, func(session, message) error {
		checking.Go(func() {
			<-n.group.Errors()
			r.expectCommits(5, 5)
		})
		return errStore
	})

	checking.Wait()
}

func (r *rig) commitInTransaction(s session, m message) {
	config := r.cluster.Config("producer")
	config.Producer.Transaction.ID = "billing"
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1
	producer, err := sarama.NewAsyncProducer(r.addrs, config)
	r.must(err)
	defer producer.Close()

	member := sarama.NewConsumerGroupMetadata(r.name)
	member.MemberID, member.GenerationID = s.MemberID(), s.GenerationID()
	r.must(producer.BeginTxn())
	r.must(producer.AddMessageToTxnWithGroupMetadata(m, member, nil))
	r.must(producer.CommitTxn())
}

func TestStartReplacesNoTransactionsCommit(t *testing.T) {
	for name, autoCommit := range map[string]bool{"automatic": true, "manual": false} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 5)

			r.newcomer(autoCommit).run(0, func(s session, m message) error {
				r.commitInTransaction(s, m)
				return errStore
			})

			r.expectCommits(6, 5)
		})
	}
}

// The handler commits one partition in transactions. Later it marks a record of
// another, which it has left out.
func TestFirstMarkReplacesNoTransactionsCommit(t *testing.T) {
	r := newRig(t, 2, 5)
	n := r.newcomer(true)
	marked := r.newGate()

	n.run(0, func(s session, m message) error {
		if m.Partition == 1 {
			defer marked.open()
			return mark(s, m)
		}
		r.commitInTransaction(s, m)
		embeddedtest.Produce(t, r.cluster, r.name, 1, 1)
		marked.pass()
		return nil
	})

	r.expectCommits(6, 6)
}

// The member has marked nothing, but the group resumes in this topic.
func TestQuietPartitionOfATopicWithCommits(t *testing.T) {
	r := newRig(t, 2, 5)
	r.commit(0, 5, "")

	r.newcomer(true).run(0, ignore)

	r.expectCommits(5, 5)
}

// Sarama's first fetch moves the claim's high watermark past the start offset.
func TestStartIsWhereSaramaBegan(t *testing.T) {
	r := newRig(t, 1, 5)
	n := r.newcomer(true)
	var once sync.Once
	faultnet.Through(n.config).SetEdit(func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.ListOffsets.Int16() {
			x.Forward()
			once.Do(func() { embeddedtest.Produce(t, r.cluster, r.name, 0, 3) })
		}
	})

	n.run(0, fail)

	r.expectCommits(5)
}

// Sarama reads from the log's end then, and ignores marks below the commit. The
// log ends at 5, so the first new record's mark is 6.
func TestMarksCountAfterACommitBeyondTheLog(t *testing.T) {
	r := newRig(t, 1, 5)
	r.commit(0, 100, "")

	r.newcomer(true).run(0, mark)

	r.expectCommits(6)
}

func TestAddedPartitionStartsAtItsBeginning(t *testing.T) {
	for name, test := range map[string]struct {
		first func(session, message) error
		want  int64
	}{
		"the program marks":       {first: mark, want: 0},
		"the program never marks": {first: ignore, want: 3},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 5)
			n := r.newcomer(true)
			n.run(0, test.first)
			r.partitions = 2
			r.must(embeddedtest.Admin(t, r.cluster).CreatePartitions(r.name, 2, nil, false))
			embeddedtest.Produce(t, r.cluster, r.name, 1, 3)

			got := int64(-1)
			n.run(1, func(s session, m message) error {
				got = m.Offset
				return nil
			})

			if got != test.want {
				t.Errorf("the first offset of the added partition = %d, want %d", got, test.want)
			}
		})
	}
}

// The topic grows to four partitions. The member that was idle gets some.
func TestIdleMemberReadsAddedPartitions(t *testing.T) {
	inBothWays(t, 1, func(r *rig) {
		r.commit(0, 0, "")
		s := adjusted(with(cooperativeSticky), withDefaults(true).adjust)
		a := r.start("a", s)
		r.settle(a)
		b := r.start("b", s)
		r.settle(a, b)

		r.partitions = 4
		r.must(embeddedtest.Admin(r, r.cluster).CreatePartitions(r.name, 4, nil, false))
		config := sarama.NewConfig()
		config.Producer.Partitioner = sarama.NewManualPartitioner
		var want []string
		for partition := int32(1); partition < 4; partition++ {
			record := &sarama.ProducerMessage{Topic: r.name, Partition: partition, Timestamp: time.Now()}
			embeddedtest.Send(r, r.addrs, config, record)
			want = append(want, fmt.Sprint(partition, "@0"))
		}
		r.must(a.rejoin())

		embeddedtest.Eventually(r, "the records of all added partitions are read", func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return !slices.ContainsFunc(want, func(record string) bool { return r.handled[record] == 0 })
		})
	})
}

// Each partition has two records at the join, and gets a third during OnAssign.
func TestAttachedSessionUnderNewestSkipsNothing(t *testing.T) {
	t.Run("automatic", func(t *testing.T) { skipsNothing(t, true) })
	t.Run("manual", func(t *testing.T) { skipsNothing(t, false) })
}

func skipsNothing(t *testing.T, autoCommit bool) {
	r := newRig(t, 4, 2)
	const (
		uncommitted = iota
		committed
		byCallback
		bySetup
	)
	r.commit(committed, 1, "")

	s := attached(setup{})
	s.adjust = withDefaults(autoCommit).adjust
	s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		for p := range int32(r.partitions) {
			embeddedtest.Produce(t, r.cluster, r.name, p, 1)
		}
		return a.SetStart(r.at(byCallback), callbacks.Start{From: callbacks.FromOffset, Offset: 1})
	}}
	s.setup = func(session sarama.ConsumerGroupSession) error {
		session.MarkOffset(r.name, bySetup, 1, "")
		return nil
	}

	r.settle(r.start("a", s))

	want := map[string]int{"0@2": 1, "1@1": 1, "1@2": 1, "2@1": 1, "2@2": 1, "3@1": 1, "3@2": 1}
	embeddedtest.Eventually(t, "each partition is read from its start", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return maps.Equal(r.handled, want)
	})
	// The next session then starts there, even if the handler has marked nothing.
	if got := r.committed(uncommitted).Offset; (got == 2) != autoCommit {
		t.Errorf("the stored start = %d, want 2 only with AutoCommit", got)
	}
}
