package resume_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// These tests run on real time, as Sarama's group holds mutexes while it waits.
func TestMain(m *testing.M) {
	tune.Parallel(16)
	embeddedtest.Main(m)
}

type (
	session = sarama.ConsumerGroupSession
	message = *sarama.ConsumerMessage
)

// name is that of the group and of its topic.
const name = "orders"

var errBroken = errors.New("broken")

// A program is a new group under OffsetNewest. Its two partitions begin with five
// records each.
type program struct {
	*testing.T
	host      string
	cluster   *embedded.Cluster
	config    *sarama.Config
	callbacks callbacks.Callbacks

	setup   func(session) // may be nil
	handle  func(session, message) error
	ignored func(message) bool // keeps a record out of handled; may be nil
	closed  error              // what ConsumeClaim returns when Messages closes

	opened  chan struct{} // gets a value for each claim
	handled chan int64    // gets each record's offset, after handle
}

// inEveryHost runs a test under saramagroup, the wrapper's constructor and Wrap.
func inEveryHost(t *testing.T, autoCommit bool, test func(*program)) {
	inHosts(t, []string{"saramagroup", "constructor", "Wrap"}, autoCommit, test)
}

func inHosts(t *testing.T, hosts []string, autoCommit bool, test func(*program)) {
	t.Parallel()
	for _, host := range hosts {
		t.Run(host, func(t *testing.T) {
			t.Parallel()
			topic := embedded.Topic{Name: name, Partitions: 2, Records: []int{5}}
			p := &program{
				T: t, host: host, cluster: embeddedtest.Start(t, embedded.Options{}, topic), config: sarama.NewConfig(),
				handle: func(session, message) error { return nil },
				opened: make(chan struct{}, 100), handled: make(chan int64, 100),
			}
			p.config.Consumer.MaxWaitTime = 20 * time.Millisecond
			p.config.Consumer.Offsets.AutoCommit.Enable = autoCommit
			p.config.Consumer.Offsets.AutoCommit.Interval = time.Hour // only a session's end commits
			test(p)
		})
	}
}

func (p *program) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatalf("got %v, want no error", err)
	}
}

func (p *program) Setup(s session) error {
	if p.setup != nil {
		p.setup(s)
	}
	return nil
}

func (*program) Cleanup(session) error { return nil }

func (p *program) ConsumeClaim(s session, claim sarama.ConsumerGroupClaim) error {
	p.opened <- struct{}{}
	for m := range claim.Messages() {
		err := p.handle(s, m)
		if p.ignored == nil || !p.ignored(m) {
			p.handled <- m.Offset
		}
		if err != nil {
			return err
		}
	}
	return p.closed
}

// open creates the program's group, and returns the handler for it.
func (p *program) open() (sarama.ConsumerGroup, sarama.ConsumerGroupHandler) {
	p.Helper()
	logger := slog.New(slog.NewTextHandler(p.Output(), nil))
	options := saramawrap.Options{Callbacks: p.callbacks, Logger: logger}
	var handler sarama.ConsumerGroupHandler = p
	open := options.NewConsumerGroup
	switch p.host {
	case "saramagroup":
		open = saramagroup.Options{Callbacks: p.callbacks, Logger: logger}.NewConsumerGroup
	case "Wrap":
		attachment, err := options.Attach(p.cluster.Addrs(), name, p.config)
		p.must(err)
		p.T.Cleanup(func() { _ = attachment.Close() })
		handler = attachment.Wrap(p)
		open = sarama.NewConsumerGroup
	}
	group, err := open(p.cluster.Addrs(), name, p.config)
	p.must(err)
	p.T.Cleanup(func() { _ = group.Close() })
	return group, handler
}

// start runs sessions until one has given the handler a claim, and lets that one
// go on. stop closes the group.
func (p *program) start() (stop func()) {
	p.Helper()
	group, handler := p.open()

	var running sync.WaitGroup
	running.Go(func() {
		var err error
		for err == nil && len(p.opened) == 0 {
			err = group.Consume(context.Background(), []string{name}, handler)
		}
	})
	stop = sync.OnceFunc(func() {
		_ = group.Close() // it may return the handler's error
		running.Wait()
	})
	p.T.Cleanup(stop)
	embeddedtest.Eventually(p.T, "both claims are open", func() bool { return len(p.opened) == 2 })
	return stop
}

// send writes a record, and waits until the handler has had it.
func (p *program) send(partition int32) {
	embeddedtest.Produce(p.T, p.cluster, name, partition, 1)
	<-p.handled
}

func (p *program) commits() []int64 {
	offsets := []int64{-1, -1}
	for partition, commit := range p.cluster.Fake().GroupInfo(name).Commits[name] {
		offsets[partition] = commit.Offset
	}
	return offsets
}

func (p *program) expectCommits(want ...int64) {
	p.Helper()
	if got := p.commits(); !slices.Equal(got, want) {
		p.Errorf("commits = %v, want %v", got, want)
	}
}

// commit sets an offset while the group is empty.
func (p *program) commit(partition int32, offset int64) { p.commitIn(name, partition, offset) }

func (p *program) commitIn(topic string, partition int32, offset int64) {
	offsets := map[string]map[int32]sarama.OffsetAndMetadata{topic: {partition: {Offset: offset, LeaderEpoch: -1}}}
	_, err := embeddedtest.Admin(p.T, p.cluster).AlterConsumerGroupOffsets(name, offsets, nil)
	p.must(err)
}

func mark(s session, m message) error {
	s.MarkMessage(m, "")
	return nil
}

func markAndCommit(s session, m message) error {
	s.MarkMessage(m, "")
	s.Commit()
	return nil
}

func fail(session, message) error { return errBroken }

// Partition 0 gets one record, and partition 1 stays quiet. The rows follow the
// package comment.
func TestWhoResumes(t *testing.T) {
	none := []int64{-1, -1}
	starts := []int64{5, 5}
	marked := []int64{6, 5}
	commitsInOnRevoke := callbacks.Funcs{
		OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			return r.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{{Topic: name}: {Offset: 6}})
		},
		OnLost: func(context.Context, *callbacks.Loss) error { return nil },
	}

	for story, test := range map[string]struct {
		handle            func(session, message) error
		closed            error
		callbacks         callbacks.Callbacks
		committed         bool // the group has a commit at the start of partition 0
		automatic, manual []int64
		wrapped           []int64 // replaces manual under Wrap
	}{
		"does nothing":             {automatic: none, manual: none},
		"fails when it is closed":  {closed: errBroken, automatic: none, manual: none},
		"fails on a record":        {handle: fail, automatic: starts, manual: starts, wrapped: none},
		"marks":                    {handle: mark, automatic: marked, manual: none},
		"marks and commits":        {handle: markAndCommit, automatic: marked, manual: marked},
		"commits in OnRevoke":      {callbacks: commitsInOnRevoke, automatic: marked, manual: marked},
		"has a commit from before": {committed: true, automatic: starts, manual: starts},
	} {
		for mode, want := range map[string][]int64{"automatic": test.automatic, "manual": test.manual} {
			t.Run(story+"/"+mode, func(t *testing.T) {
				inEveryHost(t, mode == "automatic", func(p *program) {
					p.closed, p.callbacks = test.closed, test.callbacks
					if test.handle != nil {
						p.handle = test.handle
					}
					if test.committed {
						p.commit(0, 5)
					}
					want := want
					switch { // a library hides its failures, so AutoCommit decides
					case p.host != "Wrap":
					case mode == "automatic" && want[1] < 0:
						want = starts
					case mode == "manual" && test.wrapped != nil:
						want = test.wrapped
					}
					stop := p.start()

					p.send(0)
					if test.handle != nil && want[1] >= 0 { // a crash must find the start stored
						embeddedtest.Eventually(p.T, "the start is stored", func() bool { return p.commits()[1] == 5 })
					}
					stop()

					p.expectCommits(want...)
				})
			})
		}
	}
}

func (p *program) commitInTransaction(s session, m message) error {
	config := p.cluster.Config("producer")
	config.Producer.Transaction.ID = name
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Net.MaxOpenRequests = 1
	producer, err := sarama.NewAsyncProducer(p.cluster.Addrs(), config)
	if err != nil {
		return err
	}

	member := sarama.NewConsumerGroupMetadata(name)
	member.MemberID, member.GenerationID = s.MemberID(), s.GenerationID()
	return errors.Join(producer.BeginTxn(), producer.AddMessageToTxnWithGroupMetadata(m, member, nil),
		producer.CommitTxn(), producer.Close())
}

// The program marks partition 0, and commits partition 1 in a transaction.
func TestStartUndoesNoTransaction(t *testing.T) {
	for story, test := range map[string]struct {
		autoCommit bool
		order      []int32
	}{
		"automatic, the mark first":        {autoCommit: true, order: []int32{0, 1}},
		"automatic, the transaction first": {autoCommit: true, order: []int32{1, 0}},
		"manual, the mark first":           {order: []int32{0, 1}},
		"manual, the transaction first":    {order: []int32{1, 0}},
	} {
		t.Run(story, func(t *testing.T) {
			inEveryHost(t, test.autoCommit, func(p *program) {
				p.handle = func(s session, m message) error {
					switch {
					case m.Partition == 1:
						return p.commitInTransaction(s, m)
					case test.autoCommit:
						return mark(s, m)
					}
					return markAndCommit(s, m)
				}
				stop := p.start()

				for _, partition := range test.order {
					p.send(partition)

					// After a mark, saramagroup stores the other start in the background.
					// Kafka has no conditional commit, so a transaction must not race it.
					if p.host == "saramagroup" && test.autoCommit {
						hasOffset := func() bool { return p.commits()[1] >= 0 }
						embeddedtest.Eventually(p.T, "partition 1 has an offset", hasOffset)
					}
				}
				stop()

				p.expectCommits(6, 6)
			})
		})
	}
}

func TestCommitThatRetentionHasPassedResumesAtTheLogStart(t *testing.T) {
	for mode, autoCommit := range map[string]bool{"automatic": true, "manual": false} {
		t.Run(mode, func(t *testing.T) {
			inEveryHost(t, autoCommit, func(p *program) {
				for partition := range int32(2) {
					p.commit(partition, 1)
					p.must(p.cluster.Fake().DeleteRecords(name, partition, 3))
				}

				p.start()

				var got []int64
				for range 4 {
					got = append(got, <-p.handled)
				}
				slices.Sort(got)
				if !slices.Equal(got, []int64{3, 3, 4, 4}) {
					p.Errorf("offsets = %v, want 3 and 4 of both partitions", got)
				}
			})
		})
	}
}
