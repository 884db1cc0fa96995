package saramawrap_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// These tests run on real time, as Sarama's group holds mutexes while it waits.
func TestMain(m *testing.M) {
	tune.Parallel(16)
	embeddedtest.Main(m)
}

// A rig is one group on one topic, which both have the rig's name.
type rig struct {
	*testing.T
	name       string
	addrs      []string
	partitions int
	cluster    *embedded.Cluster // nil for real brokers
	attached   bool              // every setup is

	mu      sync.Mutex
	handled map[string]int // by "partition@offset"
}

// newRig starts an in-process cluster with so many records in each partition.
func newRig(t *testing.T, partitions, records int) *rig {
	t.Parallel()
	return startRig(t, 1, partitions, records)
}

func startRig(t *testing.T, brokers, partitions, records int) *rig {
	options := embedded.Options{Brokers: brokers, Fake: []kfake.Opt{kfake.GroupMinSessionTimeout(time.Second)}}
	topic := embedded.Topic{Name: "orders", Partitions: int32(partitions), Records: []int{records}}
	cluster := embeddedtest.Start(t, options, topic)
	return &rig{
		T: t, name: topic.Name, addrs: cluster.Addrs(), partitions: partitions, cluster: cluster,
		handled: map[string]int{},
	}
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatalf("got %v, want no error", err)
	}
}

func (r *rig) at(partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: r.name, Partition: partition}
}

func (r *rig) noteHandled(record string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handled[record]++
}

// config has short intervals, as the tests wait for them in real time. Its
// session timeout is long, so that no member expires on a busy machine.
func (r *rig) config() *sarama.Config {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Interval = time.Hour // only a session's end commits
	config.Consumer.MaxWaitTime = 20 * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 20 * time.Millisecond
	config.Consumer.Group.Session.Timeout = time.Minute
	config.Consumer.Group.Rebalance.Retry.Backoff = 50 * time.Millisecond
	return config
}

// committed returns the group's offset in the in-process cluster.
func (r *rig) committed(partition int32) callbacks.Offset {
	commit, ok := r.cluster.Fake().GroupInfo(r.name).Commits[r.name][partition]
	if !ok {
		return callbacks.Offset{Offset: -1}
	}
	return callbacks.Offset{Offset: commit.Offset, Metadata: commit.Metadata}
}

// commit sets an offset while the group is empty.
func (r *rig) commit(partition int32, offset int64, metadata string) {
	r.Helper()
	offsets := map[int32]sarama.OffsetAndMetadata{partition: {Offset: offset, Metadata: metadata, LeaderEpoch: -1}}
	admin, err := sarama.NewClusterAdmin(r.addrs, r.config())
	r.must(err)
	defer admin.Close()
	_, err = admin.AlterConsumerGroupOffsets(r.name,
		map[string]map[int32]sarama.OffsetAndMetadata{r.name: offsets}, nil)
	r.must(err)
}

// A setup describes an application that was written for Sarama.
type setup struct {
	saramawrap.Options
	adjust func(*sarama.Config)
	// open replaces the wrapper's constructor.
	open   func([]string, string, *sarama.Config) (sarama.ConsumerGroup, error)
	setup  func(sarama.ConsumerGroupSession) error
	handle func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage)
	claim  func() error // its error ends a claim at its start
	once   bool         // call Consume only once

	attached bool // Attach and Wrap replace the wrapper's constructor

	cleanup   func(sarama.ConsumerGroupSession)
	consume   func()        // precedes each call of Consume
	topic     string        // replaces the rig's
	unwatched bool          // do not add callbacks that note their calls
	failover  time.Duration // replaces the wrapper's
}

// through lets edit see each request of a member.
func through(s setup, edit func(*faultnet.Exchange)) setup {
	adjust := s.adjust
	s.adjust = func(c *sarama.Config) {
		faultnet.Through(c).SetEdit(edit)
		if adjust != nil {
			adjust(c)
		}
	}
	return s
}

// An app runs the usual loop. Its Log has callbacks, Setup and Cleanup, and the
// errors of Consume.
type app struct {
	*membertest.Member
	setup
	rig     *rig
	group   sarama.ConsumerGroup
	logs    apitest.Log
	session atomic.Pointer[sarama.ConsumerGroupSession] // nil between sessions

	cancelConsume atomic.Pointer[context.CancelCauseFunc] // ends the latest call, but not the loop
	failures      chan error                              // each ends a running claim
}

func (r *rig) start(name string, s setup) *app {
	r.Helper()
	a := &app{Member: membertest.New(r.T, name), setup: s, rig: r, failures: make(chan error)}
	config := r.config()
	config.ClientID = name
	if s.adjust != nil {
		s.adjust(config)
	}

	s.Logger = slog.New(slog.NewTextHandler(&a.logs, nil))
	if !s.unwatched {
		s.Callbacks = a.WatchCallbacks(s.Callbacks)
	}
	if s.open == nil && (s.attached || r.attached) {
		s.open = attachAndOpen(s.Options)
	}
	if s.open == nil {
		s.open = s.NewConsumerGroup
	}
	var err error
	a.group, err = s.open(r.addrs, r.name, config)
	r.must(err)
	if s.failover > 0 {
		saramawrap.SetFailover(a.group, s.failover)
	}

	a.Go(a.loop)
	r.Cleanup(func() {
		a.stop()
		if r.Failed() {
			r.Logf("%s: %q\n%s", name, a.Noted(), &a.logs)
		}
	})
	return a
}

func (a *app) loop(ctx context.Context) error {
	for ctx.Err() == nil {
		err := a.consumeOnce(ctx)
		if a.once {
			return err
		}
		if errors.Is(err, sarama.ErrClosedConsumerGroup) {
			break
		}
		if err != nil && ctx.Err() == nil {
			a.Notef("error: %v", err)
			time.Sleep(50 * time.Millisecond)
		}
	}
	return nil
}

func (a *app) consumeOnce(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a.cancelConsume.Store(&cancel)
	if a.consume != nil {
		a.consume()
	}
	return a.group.Consume(ctx, []string{cmp.Or(a.topic, a.rig.name)}, a)
}

// interrupt cancels Consume, which the loop then calls again.
func (a *app) interrupt(cause error) { (*a.cancelConsume.Load())(cause) }

// stop closes the group, and checks that every OnAssign has had its
// counterpart.
func (a *app) stop() {
	a.T.Helper()
	_ = a.group.Close() // it fails while a test breaks the network
	_ = a.Result()
	a.Wait("OnRevoke or OnLost for all partitions", func() bool { return a.Count() == 0 })
}

func (a *app) Setup(s sarama.ConsumerGroupSession) error {
	a.session.Store(&s)
	a.Notef("setup")
	if a.setup.setup != nil {
		return a.setup.setup(s)
	}
	return nil
}

func (a *app) Cleanup(s sarama.ConsumerGroupSession) error {
	a.session.Store(nil)
	a.Notef("cleanup")
	if a.cleanup != nil {
		a.cleanup(s)
	}
	return nil
}

func (a *app) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	if a.claim != nil {
		if err := a.claim(); err != nil {
			return err
		}
	}

	for {
		select {
		case err := <-a.failures:
			return err
		case m, open := <-claim.Messages():
			if !open {
				return nil
			}
			a.process(s, m)
		}
	}
}

func (a *app) process(s sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
	if a.handle != nil {
		a.handle(s, m)
	}
	a.rig.noteHandled(fmt.Sprintf("%d@%d", m.Partition, m.Offset))
	s.MarkMessage(m, "")
	a.NoteRecord(m.Topic, m.Partition, m.Offset)
}

// steps returns the first word of each entry of the Log.
func (a *app) steps() string {
	var words []string
	for _, entry := range a.Noted() {
		words = append(words, strings.Fields(entry)[0])
	}
	return strings.Join(words, " ")
}

func (a *app) expectSteps(want string) {
	a.T.Helper()
	if got := a.steps(); got != want {
		a.T.Errorf("%s: got %q, want %q", a.Name, got, want)
	}
}

// waitFor waits for an entry of the Log that starts with the prefix.
func (a *app) waitFor(prefix string) {
	a.T.Helper()
	a.Wait(prefix, func() bool {
		return slices.ContainsFunc(a.Log, func(entry string) bool { return strings.HasPrefix(entry, prefix) })
	})
}

func (a *app) expectNoErrors() {
	a.T.Helper()
	if strings.Contains(a.steps(), "error") {
		a.T.Errorf("%s: got %q, want no error from Consume", a.Name, a.Noted())
	}
}

// An assignment has the partitions of each member, by name.
type assignment map[string][]int32

// assignmentOf returns the members' claims, if all run sessions of one
// generation.
func (r *rig) assignmentOf(apps []*app) (_ assignment, generation int32) {
	claims := assignment{}
	for i, a := range apps {
		s := a.session.Load()
		if s == nil || (*s).Context().Err() != nil || i > 0 && (*s).GenerationID() != generation {
			return nil, 0
		}
		generation = (*s).GenerationID()
		claims[a.Name] = (*s).Claims()[r.name]
	}
	return claims, generation
}

// settle waits until the members share all partitions.
func (r *rig) settle(apps ...*app) (claims assignment, generation int32) {
	r.Helper()
	embeddedtest.Eventually(r, "the members share all partitions", func() bool {
		claims, generation = r.assignmentOf(apps)
		return len(slices.Concat(slices.Collect(maps.Values(claims))...)) == r.partitions
	})
	return claims, generation
}

// await waits until the members have exactly these partitions.
func (r *rig) await(want assignment, apps ...*app) {
	r.Helper()
	embeddedtest.Eventually(r, fmt.Sprint("the assignment ", want), func() bool {
		got, _ := r.assignmentOf(apps)
		return maps.EqualFunc(got, want, slices.Equal)
	})
}

// A gate blocks a callback or a handler until the test opens it.
type gate struct {
	reached, opened chan struct{}
	reach, open     func()
}

func (r *rig) newGate() *gate {
	g := &gate{reached: make(chan struct{}), opened: make(chan struct{})}
	g.reach = sync.OnceFunc(func() { close(g.reached) })
	g.open = sync.OnceFunc(func() { close(g.opened) })
	context.AfterFunc(r.Context(), g.open)
	return g
}

func (g *gate) pass() {
	g.reach()
	<-g.opened
}
