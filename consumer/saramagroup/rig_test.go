package saramagroup_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) {
	tune.Parallel(16)
	tune.LessGC()
	embeddedtest.Main(m)
}

type (
	session = sarama.ConsumerGroupSession
	claim   = sarama.ConsumerGroupClaim
)

// kinds lists the consumer group implementations to compare. Nil options select
// Sarama's own implementation.
var kinds = map[string]*saramagroup.Options{
	"sarama": nil, "default": {}, "hand-over": {HandOver: true},
	"consumer":  {GroupProtocol: consumer.GroupProtocolConsumer},
	"assignors": {Assignors: []strategy.Assignor{rangeassign.Assignor{}}},
}

// A cluster is an in-process or real Kafka cluster.
type cluster struct {
	addrs  []string
	config func() *sarama.Config
	create func(t *testing.T, topic string, partitions int32)
}

func embeddedCluster(t *testing.T) cluster {
	c := embeddedtest.Start(t, embedded.Options{})
	return cluster{
		addrs: c.Addrs(), config: func() *sarama.Config { return c.Config("test") },
		create: func(t *testing.T, topic string, partitions int32) {
			if err := c.Create(t.Context(), embedded.Topic{Name: topic, Partitions: partitions}); err != nil {
				t.Fatal(err)
			}
		},
	}
}

// A rig is a test fixture with a consumer group and a topic that share one
// name.
type rig struct {
	*testing.T
	cluster
	name    string
	options *saramagroup.Options
	adjust  func(*sarama.Config) // may be nil
	log     transcript
}

var rigs atomic.Int32

func newRig(t *testing.T, c cluster, options *saramagroup.Options, partitions int32) *rig {
	r := &rig{T: t, cluster: c, name: fmt.Sprint("orders", rigs.Add(1)), options: options}
	c.create(t, r.name, partitions)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(r.log.String())
		}
	})
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) produce(partition int32, n int) {
	var list []*sarama.ProducerMessage
	for range n {
		list = append(list, &sarama.ProducerMessage{Topic: r.name, Partition: partition})
	}
	embeddedtest.Send(r, r.addrs, r.config(), list...)
}

func (r *rig) admin() sarama.ClusterAdmin {
	admin, err := sarama.NewClusterAdmin(r.addrs, r.config())
	r.must(err)
	r.Cleanup(func() { _ = admin.Close() })
	return admin
}

func (r *rig) committed() int64 {
	response, err := r.admin().ListConsumerGroupOffsets(r.name, map[string][]int32{r.name: {0}})
	r.must(err)
	return response.GetBlock(r.name, 0).Offset
}

// configOf returns the configuration of a member with the given client id.
func (r *rig) configOf(id string) *sarama.Config {
	config := r.config()
	config.ClientID, config.Consumer.Return.Errors = id, true
	config.Consumer.Offsets.Initial, config.Consumer.Offsets.AutoCommit.Interval = sarama.OffsetOldest, time.Hour
	config.Consumer.Group.Heartbeat.Interval, config.Consumer.MaxWaitTime = 50*time.Millisecond, 50*time.Millisecond
	config.Consumer.Group.Rebalance.Retry.Backoff = 100 * time.Millisecond
	config.Consumer.Group.Rebalance.Retry.Max = 100
	if r.adjust != nil {
		r.adjust(config)
	}
	return config
}

func (r *rig) optionsOf(id string) saramagroup.Options {
	options := *r.options
	options.Logger = slog.New(slog.NewTextHandler(&r.log, nil)).With("client", id)
	return options
}

// group returns a new member with the given client id. The id determines the
// member's position for the range assignor.
func (r *rig) group(id string) sarama.ConsumerGroup {
	open := sarama.NewConsumerGroup
	if r.options != nil {
		open = r.optionsOf(id).NewConsumerGroup
	}
	g, err := open(r.addrs, r.name, r.configOf(id))
	r.must(err)
	r.Cleanup(func() { _ = g.Close() })
	return g
}

// consume runs one session.
func (r *rig) consume(ctx context.Context, g sarama.ConsumerGroup, h *handler) {
	h.note("returned %v", g.Consume(ctx, []string{r.name}, h))
}

// loop calls Consume in a loop in the background. The returned function closes
// the group and waits for the loop.
func (r *rig) loop(g sarama.ConsumerGroup, h sarama.ConsumerGroupHandler) (stop func()) {
	m := membertest.New(r.T, "member")
	m.Go(func(ctx context.Context) (err error) {
		for err == nil {
			err = g.Consume(ctx, []string{r.name}, h)
		}
		if errors.Is(err, sarama.ErrClosedConsumerGroup) {
			return nil
		}
		return err
	})
	stop = func() { m.Finish(func() { _ = g.Close() }) }
	r.Cleanup(stop)
	return stop
}

func (r *rig) await(h *handler, text string, times int) {
	r.Helper()
	defer func() {
		if r.Failed() {
			r.Log(h.String())
		}
	}()
	embeddedtest.Eventually(r, text, func() bool { return strings.Count(h.String(), text) >= times })
}

type transcript struct {
	mu    sync.Mutex
	notes []string
}

func (t *transcript) note(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

func (t *transcript) Write(b []byte) (int, error) {
	t.note("%s", b)
	return len(b), nil
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.notes, "; ")
}

// A handler records its calls. If its consume field is nil, ConsumeClaim reads
// until the claim's channel closes.
type handler struct {
	transcript
	setup, cleanup func(session) error
	consume        func(session, claim) error
	quiet          bool // do not record ConsumeClaim calls, whose order is random
}

func partitionsOf(s session) (list []int32) {
	for _, partitions := range s.Claims() {
		list = append(list, partitions...)
	}
	return list
}

func (h *handler) Setup(s session) error {
	h.note("setup %v", partitionsOf(s))
	if h.setup != nil {
		return h.setup(s)
	}
	return nil
}

func (h *handler) Cleanup(s session) error {
	h.note("cleanup %v", partitionsOf(s))
	if h.cleanup != nil {
		return h.cleanup(s)
	}
	return nil
}

func (h *handler) ConsumeClaim(s session, c claim) error {
	if !h.quiet {
		h.note("claim from %d", c.InitialOffset())
	}
	if h.consume != nil {
		return h.consume(s, c)
	}
	return drain(c)
}

func drain(c claim) error {
	for range c.Messages() { // discard records until the channel is closed
	}
	return nil
}

// take receives the next record, logs its offset and returns it.
func (h *handler) take(c claim) *sarama.ConsumerMessage {
	m := <-c.Messages()
	h.note("got %d", m.Offset)
	return m
}

func (h *handler) noteCause(s session) error {
	h.note("cause %v", context.Cause(s.Context()))
	return nil
}
