package resume_test

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/resume"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// logs has the timestamps of each partition's records, in order.
type logs map[strategy.TopicPartition][]time.Time

func (l logs) search(
	_ context.Context, parts []strategy.TopicPartition, since time.Time,
) (map[strategy.TopicPartition]resume.Record, error) {
	found := map[strategy.TopicPartition]resume.Record{}
	for _, p := range parts {
		i, _ := slices.BinarySearchFunc(l[p], since, time.Time.Compare)
		found[p] = resume.Record{Offset: int64(i)}
		if i < len(l[p]) {
			found[p] = resume.Record{Offset: int64(i), Time: l[p][i]}
		}
	}
	return found, nil
}

// A group has read partitions 0 to 2 of two topics until it stopped. Each of the
// other partitions has got its first record at any time.
func TestGuessSkipsNoLaterRecordAndDeliversNoMuchOlderOne(t *testing.T) {
	for seed := range uint64(tune.Cases(16_000)) {
		random := rand.New(rand.NewPCG(seed, 0))
		anyTime := func() time.Time { return time.Now().Add(-2*time.Hour - time.Duration(random.Int64N(8*3600e9))) }
		all, stopped := logs{}, anyTime()
		commits, lastRead := map[strategy.TopicPartition]callbacks.Offset{}, map[string]time.Time{}
		var open []strategy.TopicPartition
		for i := range int32(16) {
			p := strategy.TopicPartition{Topic: []string{"a", "b"}[i%2], Partition: i / 2}
			for range 1 + random.IntN(3) {
				all[p] = append(all[p], anyTime())
			}
			slices.SortFunc(all[p], time.Time.Compare)
			if p.Partition > 2 {
				open = append(open, p)
				continue
			}
			read, _ := slices.BinarySearchFunc(all[p], stopped, time.Time.Compare)
			commits[p] = callbacks.Offset{Offset: int64(read)}
			if read > 0 && all[p][read-1].After(lastRead[p.Topic]) {
				lastRead[p.Topic] = all[p][read-1]
			}
		}
		guess := func(parts ...strategy.TopicPartition) map[strategy.TopicPartition]int64 {
			return resume.Guess(t.Context(), parts, commits, all.search, slog.New(slog.DiscardHandler))
		}

		got, alone := guess(open...), map[strategy.TopicPartition]int64{}
		for _, p := range open {
			maps.Copy(alone, guess(p))
			_, added := got[p]
			if first := all[p][0]; !added && first.After(stopped) || added && lastRead[p.Topic].Sub(first) > time.Hour {
				t.Fatalf("seed %d: %v counts as added = %t, want the opposite", seed, p, added)
			}
		}
		if !maps.Equal(got, alone) {
			t.Fatalf("seed %d: Guess() = %v, want %v, as for each partition alone", seed, got, alone)
		}
	}
}

// Each search takes a second, as it does behind an idle fetch. Every topic has
// a busy partition with a commit, and quiet ones with an old record.
func TestGuessTakesTwoSearchesForAnyNumberOfOldPartitions(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		all, commits := logs{}, map[strategy.TopicPartition]callbacks.Offset{}
		var open []strategy.TopicPartition
		for i := range 600 {
			p := strategy.TopicPartition{Topic: strconv.Itoa(i / 10), Partition: int32(i % 10)}
			if p.Partition == 0 {
				all[p], commits[p] = []time.Time{time.Now()}, callbacks.Offset{Offset: 1}
				continue
			}
			all[p] = []time.Time{time.Now().Add(-24 * time.Hour)}
			open = append(open, p)
		}
		slowly := func(
			ctx context.Context, parts []strategy.TopicPartition, since time.Time,
		) (map[strategy.TopicPartition]resume.Record, error) {
			time.Sleep(time.Second)
			return all.search(ctx, parts, since)
		}
		began := time.Now()

		added := resume.Guess(t.Context(), open, commits, slowly, slog.New(slog.DiscardHandler))

		if took := time.Since(began); len(added) > 0 || took != 2*time.Second {
			t.Errorf("Guess() = %v after %v, want no partition after 2s", added, took)
		}
	})
}
