//go:build kafka

package realbrokers_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/suites/recipes"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// This file runs the recipes of docs/consume/use-consumer-callbacks.md.

// A store has saved the same offset for all partitions.
type store struct{ saved, snapshot int64 }

func (s *store) SavedOffset(strategy.TopicPartition) int64 { return s.saved }

func (s *store) RestoreSnapshot(ctx context.Context, _ strategy.TopicPartition) (int64, error) {
	return s.snapshot, ctx.Err()
}

func kafkaRecipes(t *testing.T, c *realCluster) {
	tests := []sharedTest{
		{"window", windowRecipe}, {"skip", skipRecipe}, {"snapshot", snapshotRecipe},
		{"background", backgroundRecipe}, {"isolation", listsAtItsIsolationLevel},
		{"window-transact", windowRecipeWithTransact},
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

// The first member stops halfway through an added partition. Retention has
// shortened the other partition.
func windowRecipe(t *testing.T, c *realCluster) {
	topic, cfg := c.ownTopic(t, 1)
	cfg.TopicInterval = 100 * time.Millisecond
	c.produce(t, topic, 0, 1200)
	c.deleteBefore(t, topic, 0, 700)
	logStarts := []int64{700, 0}
	next := slices.Clone(logStarts)
	join := func(name string) (m *member) {
		handler := recipes.KeepWindows(&cfg, func(r *consumer.Message, w *recipes.Window) error {
			if want := next[r.Partition]; r.Offset != want {
				t.Errorf("partition %d delivered offset %d, want %d", r.Partition, r.Offset, want)
			}
			next[r.Partition] = r.Offset + 1
			from := max(logStarts[r.Partition], r.Offset+1-recipes.WindowSize)
			if w.Entries[0].Offset != from || int64(len(w.Entries)) != r.Offset+1-from {
				t.Errorf("the window at %d has %d records from %d, want all from %d",
					r.Offset, len(w.Entries), w.Entries[0].Offset, from)
			}
			if r.Offset == 1500 {
				m.Stop()
			}
			return nil
		})
		m = newMember(t, name, cfg)
		m.StartHandler(handler)
		return m
	}
	first := join("first")
	c.waitCommitted(t, topic, topic, 1)
	if err := c.Admin.CreatePartitions(topic, 2, nil, false); err != nil {
		t.Fatal(err)
	}
	c.Await(t, topic, 2)
	c.produce(t, topic, 1, 3000)
	if err := first.Result(); err != nil {
		t.Fatal(err)
	}
	c.fill(t, topic, 2, 10)
	second := join("second")
	c.waitCommitted(t, topic, topic, 2)
	second.Closes()
	if want := []int64{1210, 3010}; !slices.Equal(next, want) {
		t.Errorf("the partitions were handled up to %v, want %v", next, want)
	}
}

// Each session handles one record, which follows an aborted transaction. Its
// result lists the window's values.
func windowRecipeWithTransact(t *testing.T, c *realCluster) {
	topic, cfg := c.ownTopic(t, 1)
	results := topic + "-results"
	c.Create(t, results, 1)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	producer := c.Transactional(t, topic)
	defer producer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*embeddedtest.Patience)
	defer cancel()
	for i := range 3 {
		must(producer.BeginTxn())
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("x")})
		must(err)
		must(producer.AbortTxn())
		c.Produce(t, topic, 0, strconv.Itoa(i))

		var values []byte
		handler := recipes.KeepWindows(&cfg, func(_ *consumer.Message, w *recipes.Window) error {
			for _, e := range w.Entries {
				values = append(values, e.Value...)
			}
			return nil
		})
		session, err := transact.New(transact.Config{Consumer: cfg, Prefix: results})
		must(err)
		must(session.Run(ctx, func(ctx context.Context, b *consumer.Batch, out *transact.Output) error {
			defer session.Consumer().Stop()
			if err := handler(ctx, &b.Messages[0]); err != nil {
				return err
			}
			return out.Produce(&sarama.ProducerMessage{Topic: results, Value: sarama.ByteEncoder(values)})
		}))
	}

	reader, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: cfg.Brokers, Sarama: cfg.Sarama, Logger: cfg.Logger, Ranges: []consumer.Range{{Topic: results}},
	})
	must(err)
	want := []string{"0", "01", "012"}
	var got []string
	err = reader.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		got = append(got, string(m.Value))
		if len(got) == len(want) {
			reader.Stop()
		}
		return nil
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("results = %q, %v; want %q", got, err, want)
	}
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
	cfg.Callbacks = callbacks.Funcs{OnAssign: recipes.SkipOld}
	expectStarts(t, newMember(t, "a", cfg), 0, 0, 0)
	produceOld(1)
	c.produce(t, topic, 2, recipes.MaxLag)
	c.fill(t, topic, 3, 10)
	expectStarts(t, newMember(t, "restarted", cfg), 1, 2, 11)
}

func snapshotRecipe(t *testing.T, c *realCluster) {
	topic, cfg := c.ownTopic(t, 2)
	c.fill(t, topic, 2, 30)
	c.deleteBefore(t, topic, 1, 10)
	s := &store{saved: 5, snapshot: 20}
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
		return recipes.Resume(ctx, a, s)
	}}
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
	setConsumer := recipes.LoadInBackground(&cfg, load, fail)
	m := newMember(t, "a", cfg)
	setConsumer(m.Consumer)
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
		cfg.ReadUncommitted = level == sarama.ReadUncommitted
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
