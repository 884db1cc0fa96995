package saramagroup_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// A simulation is a rig on a fake cluster and virtual time, where Sarama's own
// group cannot run.
type simulation struct {
	*rig
	fake     *fakecluster.Cluster
	networks []*fakecluster.Client // one for each member, in order
}

// inEveryMode runs a test as a subtest for each mode of this package.
func inEveryMode(t *testing.T, partitions int32, test func(*simulation)) {
	for kind, options := range kinds {
		if options == nil {
			continue
		}
		embeddedtest.RunVirtual(t, kind, func(t *testing.T) { test(newSimulation(t, *options, partitions)) })
	}
}

func newSimulation(t *testing.T, options saramagroup.Options, partitions int32) *simulation {
	r := &simulation{fake: fakecluster.New(t, fakecluster.Options{RefuseSilent: true})}
	t.Cleanup(r.fake.Close)
	create := func(_ *testing.T, topic string, n int32) { r.fake.CreateTopic(topic, int(n)) }
	c := cluster{addrs: []string{fakecluster.Bootstrap}, config: r.newConfig, create: create}
	r.rig = newRig(t, c, &options, partitions)
	return r
}

func (r *simulation) newConfig() *sarama.Config {
	network := r.fake.NewClient(fmt.Sprint("member", len(r.networks)))
	r.networks = append(r.networks, network)
	config := sarama.NewConfig()
	config.Net.Proxy.Enable = true
	config.Net.Proxy.Dialer = network
	return config
}

func (r *simulation) at(partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: r.name, Partition: partition}
}

func (r *simulation) produce(partition int32, n int) []fakecluster.RecordID {
	return r.fake.Produce(r.at(partition), n)
}

func (r *simulation) committed() int64 { return r.fake.Committed(r.name, r.at(0)).Offset }

// keepConsuming calls Consume in the background, even after an error, until the
// group is closed or ctx ends. The result is closed after that.
func (r *simulation) keepConsuming(ctx context.Context, g sarama.ConsumerGroup, h *handler) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			err := g.Consume(ctx, []string{r.name}, h)
			if errors.Is(err, sarama.ErrClosedConsumerGroup) {
				return
			}
			if err != nil {
				h.note("returned %v", err)
				time.Sleep(100 * time.Millisecond)
			}
		}
	}()
	r.Cleanup(func() { <-done })
	return done
}

// start runs a new member until the test ends.
func (r *simulation) start(id string, h *handler) sarama.ConsumerGroup {
	g := r.group(id)
	r.keepConsuming(r.Context(), g, h)
	return g
}

// within fails the test if f takes longer than the limit.
func (r *simulation) within(limit time.Duration, what string, f func()) {
	r.Helper()
	began := time.Now()
	f()
	took := time.Since(began)
	if took > limit {
		r.Errorf("time for %s = %v, want at most %v", what, took, limit)
	}
}

// equal compares two values as they are printed.
func (r *rig) equal(what string, got, want any) {
	r.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.Errorf("%s = %v, want %v", what, got, want)
	}
}

// A tally lists the records that handlers have processed.
type tally struct {
	mu  sync.Mutex
	ids []fakecluster.RecordID
}

func (t *tally) add(m *sarama.ConsumerMessage) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ids = append(t.ids, fakecluster.ID(m.Value))
}

func (t *tally) has(id fakecluster.RecordID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.ids, id)
}

func (t *tally) sorted() []fakecluster.RecordID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(slices.Values(t.ids))
}

// marking returns a handler that takes some time for each record, and marks it.
func (t *tally) marking(cost time.Duration) *handler {
	return &handler{consume: func(s session, c claim) error {
		for m := range c.Messages() {
			time.Sleep(cost)
			t.add(m)
			s.MarkMessage(m, "")
		}
		return nil
	}}
}

// expect waits until the records are processed.
func (r *simulation) expect(t *tally, ids []fakecluster.RecordID) {
	r.Helper()
	embeddedtest.Eventually(r, "all records are processed", func() bool {
		for len(ids) > 0 && t.has(ids[0]) {
			ids = ids[1:]
		}
		return len(ids) == 0
	})
}

// expectOnce is like expect, but allows neither other records nor repeats.
func (r *simulation) expectOnce(t *tally, ids []fakecluster.RecordID) {
	r.Helper()
	r.expect(t, ids)
	time.Sleep(time.Second)
	r.equal("processed records", t.sorted(), ids)
}
