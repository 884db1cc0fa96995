//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// This file runs the recipes of docs/consume/write-callbacks.md.

func rebuildWindow(ctx context.Context, a *callbacks.Assignment) error {
	first, firstErr := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromEarliest})
	ends, endErr := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
	err := errors.Join(firstErr, endErr)
	for p, end := range ends {
		from := end - 1000
		if committed, ok := a.Committed[p]; ok {
			from = min(from, committed.Offset) // skip no unprocessed record
		}
		start := callbacks.Start{From: callbacks.FromOffset, Offset: max(from, first[p])}
		err = errors.Join(err, a.SetStart(p, start))
	}
	return err
}

const maxLag = 100

func skipOld(ctx context.Context, a *callbacks.Assignment) error {
	anHourAgo := callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now().Add(-time.Hour)}
	recent, recentErr := a.ListOffsets(ctx, anHourAgo)
	ends, endErr := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
	err := errors.Join(recentErr, endErr)
	for p, committed := range a.Committed {
		if limit := max(recent[p], ends[p]-maxLag); committed.Offset < limit {
			err = errors.Join(err, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: limit}))
		}
	}
	return err
}

// A store has saved the same offset for all partitions.
type store struct{ saved, snapshot int64 }

func (s *store) savedOffset(strategy.TopicPartition) int64 { return s.saved }

func (s *store) restoreSnapshot(ctx context.Context, _ strategy.TopicPartition) (int64, error) {
	return s.snapshot, ctx.Err()
}

func (s *store) resume(ctx context.Context, a *callbacks.Assignment) error {
	first, err := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromEarliest})
	for p, logStart := range first {
		next := s.savedOffset(p)
		if next < logStart && err == nil {
			next, err = s.restoreSnapshot(ctx, p)
		}
		err = errors.Join(err, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: next}))
	}
	return err
}

func kafkaRecipes(t *testing.T, c *realCluster) {
	tests := []sharedTest{
		{"window", windowRecipe}, {"skip", skipRecipe}, {"snapshot", snapshotRecipe},
		{"background", backgroundRecipe}, {"isolation", listsAtItsIsolationLevel},
	}
	t.Run("classic", func(t *testing.T) { c.tryAtOnce(t, tests) })
	t.Run("consumer", func(t *testing.T) { c.consumerProtocol().tryAtOnce(t, tests) })
}

// ownTopic creates a topic for the test, and configures a group of the same name.
func (c *realCluster) ownTopic(t *testing.T, partitions int32) (string, consumer.Config) {
	topic := strings.ReplaceAll(t.Name(), "/", "-")
	c.Create(t, topic, partitions)
	return topic, c.config(topic, topic)
}

// expectStarts runs a member, and checks the first offset of each partition.
func expectStarts(t *testing.T, m *member, want ...int64) {
	t.Helper()
	var first sync.Map
	m.StartHandler(func(_ context.Context, r *consumer.Message) error {
		first.LoadOrStore(int(r.Partition), r.Offset)
		return nil
	})
	for p, offset := range want {
		eventually(t, fmt.Sprintf("partition %d to start at %d", p, offset), func() (string, bool) {
			got, _ := first.Load(p)
			return fmt.Sprint(got), got == offset
		})
	}
	m.Closes()
}

func (c *realCluster) deleteBefore(t *testing.T, topic string, partition int32, offset int64) {
	t.Helper()
	if err := c.Admin.DeleteRecords(topic, map[int32]int64{partition: offset}); err != nil {
		t.Fatal(err)
	}
}

func windowRecipe(t *testing.T, c *realCluster) {
	topic, cfg := c.ownTopic(t, 2)
	c.fill(t, topic, 2, 1200)
	c.deleteBefore(t, topic, 1, 700)
	cfg.Callbacks = callbacks.Funcs{OnAssign: rebuildWindow}
	expectStarts(t, newMember(t, "new", cfg), 200, 700)
	m := start(t, "reading", cfg, nil)
	c.waitCommitted(t, topic, topic, 2)
	m.Closes()
	c.produce(t, topic, 1, 1100)
	expectStarts(t, newMember(t, "behind", cfg), 200, 1200)
}

func skipRecipe(t *testing.T, c *realCluster) {
	topic, cfg := c.ownTopic(t, 3)
	produceOld := func(partition int32) {
		old := &sarama.ProducerMessage{Topic: topic, Partition: partition, Timestamp: time.Now().Add(-2 * time.Hour)}
		embeddedtest.Send(t, c.Addrs(), sarama.NewConfig(), old)
	}
	for p := range int32(3) {
		produceOld(p)
	}
	cfg.Callbacks = callbacks.Funcs{OnAssign: skipOld}
	expectStarts(t, newMember(t, "a", cfg), 0, 0, 0)
	produceOld(1)
	c.produce(t, topic, 2, maxLag)
	c.fill(t, topic, 3, 10)
	expectStarts(t, newMember(t, "restarted", cfg), 1, 2, 11)
}

func snapshotRecipe(t *testing.T, c *realCluster) {
	topic, cfg := c.ownTopic(t, 2)
	c.fill(t, topic, 2, 30)
	c.deleteBefore(t, topic, 1, 10)
	s := &store{saved: 5, snapshot: 20}
	cfg.Callbacks = callbacks.Funcs{OnAssign: s.resume}
	expectStarts(t, newMember(t, "a", cfg), 5, 20)
}

// The second partition's state never loads, which holds up neither the first
// nor the shutdown.
func backgroundRecipe(t *testing.T, cluster *realCluster) {
	topic, cfg := cluster.ownTopic(t, 2)
	cluster.fill(t, topic, 2, 30)
	fail := func(err error) { t.Errorf("loading failed: %v; want no error", err) }
	load := func(ctx context.Context, p strategy.TopicPartition) (int64, error) {
		if p.Partition == 1 {
			<-ctx.Done()
		}
		return 20, ctx.Err()
	}

	var c *consumer.Consumer // set it with consumer.New, before Run
	loadAndResume := func(ctx context.Context, p strategy.TopicPartition) error {
		next, err := load(ctx, p)
		if err != nil {
			return err
		}
		if err := c.Seek(p, callbacks.Start{From: callbacks.FromOffset, Offset: next}); err != nil {
			return err
		}
		return c.Resume(p)
	}
	cfg.Callbacks = &callbacks.PartitionState[func()]{
		Load: func(_ context.Context, _ *callbacks.Assignment, p strategy.TopicPartition) (stop func(), err error) {
			if err := c.Pause(p); err != nil {
				return nil, err
			}
			ctx, cancel := context.WithCancel(context.Background()) // the callback's context ends when it returns
			var loading sync.WaitGroup
			loading.Go(func() {
				err := loadAndResume(ctx, p)
				if err != nil && ctx.Err() == nil && !errors.Is(err, consumer.ErrNotOwned) {
					fail(err) // for example, log it and call c.Stop
				}
			})
			return func() {
				cancel()
				loading.Wait()
			}, nil
		},
		Drop: func(_ strategy.TopicPartition, stop func()) { stop() },
	}

	m := newMember(t, "a", cfg)
	c = m.Consumer
	expectStarts(t, m, 20)
	if got := strings.Join(m.Handled(), " "); strings.Contains(got, "-1@") || !strings.Contains(got, "-0@") {
		t.Errorf("handled %s, want only records of partition 0", got)
	}
}

func listsAtItsIsolationLevel(t *testing.T, c *realCluster) {
	topic, cfg := c.ownTopic(t, 1)
	c.fill(t, topic, 1, 5)
	p := strategy.TopicPartition{Topic: topic}
	producer := c.Transactional(t, topic)
	defer producer.Close()
	if err := producer.BeginTxn(); err != nil {
		t.Fatal(err)
	}
	defer producer.AbortTxn()
	if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic}); err != nil {
		t.Fatal(err)
	}
	for level, want := range map[sarama.IsolationLevel]int64{sarama.ReadCommitted: 5, sarama.ReadUncommitted: 6} {
		cfg.Sarama = sarama.NewConfig()
		cfg.Sarama.Consumer.IsolationLevel = level
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			for _, end := range []callbacks.Start{{From: callbacks.FromLatest}, fromTime(time.Now().Add(time.Hour))} {
				got, err := a.ListOffsets(ctx, end)
				if err != nil || got[p] != want {
					t.Errorf("level %d, from %s: ListOffsets = %v, %v; want %d", level, end.From, got, err, want)
				}
			}
			return a.SetStart(p, earliest)
		}}
		expectStarts(t, newMember(t, "a", cfg), 0)
	}
}
