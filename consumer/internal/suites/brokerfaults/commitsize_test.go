package brokerfaults_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// forEachCommitLimit runs a test with enough partitions for their metadata to
// exceed the broker's message.max.bytes.
func forEachCommitLimit(t *testing.T, test func(w *world, cfg consumer.Config, partitions int)) {
	for name, c := range map[string]struct {
		options    sim.Options
		protocol   consumer.GroupProtocol
		partitions int
	}{
		"default":      {partitions: 300},
		"low":          {options: sim.Options{MaxBatch: 10_000}, partitions: 20},
		"low 2.4":      {options: sim.Options{MaxBatch: 10_000, Kafka24: true}, partitions: 20},
		"low consumer": {sim.Options{MaxBatch: 10_000}, consumer.GroupProtocolConsumer, 20},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, c.options, func(w *world) {
				w.CreateTopic(orders, c.partitions)
				test(w, consumer.Config{GroupProtocol: c.protocol}, c.partitions)
			})
		})
	}
}

func largeOffsets(from, to int) map[strategy.TopicPartition]callbacks.Offset {
	offsets := map[strategy.TopicPartition]callbacks.Offset{}
	for p := from; p < to; p++ {
		offsets[at(p)] = callbacks.Offset{Offset: 1, Metadata: strings.Repeat("m", 4000)}
	}
	return offsets
}

func (w *world) expectAllCommitted(partitions int, offset int64) {
	w.t.Helper()
	for p := range partitions {
		w.expectCommitted(at(p), offset)
	}
}

func TestLargeCommitIsSplit(t *testing.T) {
	forEachCommitLimit(t, func(w *world, cfg consumer.Config, partitions int) {
		cfg.Commits = consumer.CommitManual
		s := (&service{config: cfg}).start(w)
		w.expectHandled(10*time.Second, w.produceAll(partitions, 1))
		w.expectWrapped(s.Commit(context.Background(), largeOffsets(0, partitions)))
		w.expectAllCommitted(partitions, 1)
	})
}

// Small commits queue up while the coordinator is loading, and are then resent
// together.
func TestMergedCommitsAreSplit(t *testing.T) {
	forEachCommitLimit(t, func(w *world, cfg consumer.Config, partitions int) {
		cfg.Commits = consumer.CommitManual
		s := (&service{config: cfg}).start(w)
		w.expectHandled(10*time.Second, w.produceAll(partitions, 1))
		w.RefuseCommits(kerr.CoordinatorLoadInProgress.Code)
		for p := range partitions {
			s.CommitAsync(largeOffsets(p, p+1), func(err error) { w.expectWrapped(err) })
		}
		time.Sleep(time.Second)
		w.RefuseCommits(0)
		w.expectAllCommitted(partitions, 1)
	})
}

func TestReadersLargeCommitIsSplit(t *testing.T) {
	forEachCommitLimit(t, func(w *world, _ consumer.Config, partitions int) {
		r, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers: []string{sim.Bootstrap}, Group: group, Ranges: []consumer.Range{{Topic: orders}},
			Commits: consumer.CommitManual, Sarama: saramaConfig(w.NewClient("reader")),
		})
		if err != nil {
			w.t.Fatal(err)
		}
		defer r.Close()
		w.produceAll(partitions, 1)
		go r.Run(context.Background(), func(context.Context, *consumer.Message) error { return nil })
		time.Sleep(time.Second)
		w.expectWrapped(r.Commit(context.Background(), largeOffsets(0, partitions)))
		w.expectAllCommitted(partitions, 1)
	})
}

// Every second record stays unfinished, so that each partition's commit
// metadata lists many finished ranges.
func TestFinishedRangesAreSplit(t *testing.T) {
	onBothVersions(t, sim.Options{MaxBatch: 3000}, func(w *world) {
		const partitions, records = 20, 400
		w.CreateTopic(orders, partitions)
		s := &service{config: consumer.Config{Workers: 4, Failure: consumer.FailurePolicy{Retries: -1}}}
		s.config.Parallel.Key = func(m *consumer.Message) []byte { return fmt.Append(nil, m.Offset%2) }
		s.handle = func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				return errDiskFull
			}
			return nil
		}
		w.produceAll(partitions, records)
		s.start(w)
		time.Sleep(4 * time.Second)
		w.expectWrapped(s.shutDown())
		w.expectAllCommitted(partitions, 2)
		total := 0
		for p := range partitions {
			total += len(w.Metadata(group, at(p)))
		}
		if total <= 3000 {
			w.t.Errorf("the stored metadata has only %d bytes", total)
		}
	})
}

// The consumer splits a commit after UNKNOWN_SERVER_ERROR. If smaller commits
// fail too, it returns the error.
func TestUnknownCommitErrorIsReturned(t *testing.T) {
	forEachCommitLimit(t, func(w *world, cfg consumer.Config, partitions int) {
		cfg.Commits = consumer.CommitManual
		s := (&service{config: cfg}).start(w)
		w.expectHandled(10*time.Second, w.produceAll(partitions, 1))
		w.RefuseCommits(kerr.UnknownServerError.Code)
		w.expectUncommitted(s.Commit(context.Background(), largeOffsets(0, partitions)), partitions, sarama.ErrUnknown)
	})
}
