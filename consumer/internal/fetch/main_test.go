package fetch_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func cluster(t testing.TB, brokers int, topics ...embedded.Topic) *embedded.Cluster {
	t.Helper()
	return embeddedtest.Start(t, embedded.Options{Brokers: brokers}, topics...)
}

// A setup holds a fetcher under test and the reports that it has sent.
type setup struct {
	*fetch.Fetcher
	t testing.TB

	mu      sync.Mutex
	reports []fetch.Report
	news    chan struct{} // closed and replaced on each report
}

// fetcher starts a fetcher with short default delays.
func fetcher(t testing.TB, conf *sarama.Config, addrs []string, cfg fetch.Config) *setup {
	t.Helper()
	s := &setup{t: t, news: make(chan struct{})}
	cfg.Sarama = conf
	cfg.Brokers = conn.NewDirectory(addrs)
	cfg.Report = s.note
	if cfg.Backoff == 0 {
		cfg.Backoff = 5 * time.Millisecond
	}
	if cfg.MaxBackoff == 0 {
		cfg.MaxBackoff = 50 * time.Millisecond
	}
	cfg.Logger = slog.New(slog.DiscardHandler)
	var err error
	s.Fetcher, err = fetch.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func embeddedFetcher(t testing.TB, c *embedded.Cluster, cfg fetch.Config) *setup {
	t.Helper()
	return fetcher(t, c.Config("test"), c.Addrs(), cfg)
}

func (s *setup) note(r fetch.Report) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reports = append(s.reports, r)
	close(s.news)
	s.news = make(chan struct{})
}

// reported waits for a report that satisfies the predicate.
func reported[R fetch.Report](s *setup, wanted func(R) bool) R {
	s.t.Helper()
	deadline := time.After(embeddedtest.Patience)
	for {
		s.mu.Lock()
		for _, r := range s.reports {
			if is, ok := r.(R); ok && wanted(is) {
				s.mu.Unlock()
				return is
			}
		}
		all, news := fmt.Sprintf("%+v", s.reports), s.news
		s.mu.Unlock()
		select {
		case <-news:
		case <-deadline:
			s.t.Fatalf("not reported; what was: %s", all)
		}
	}
}

// count returns the number of reports that satisfy the predicate.
func count[R fetch.Report](s *setup, wanted func(R) bool) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, r := range s.reports {
		if is, ok := r.(R); ok && wanted(is) {
			n++
		}
	}
	return n
}

func at(topic string, partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: topic, Partition: partition}
}

func from(offset int64) callbacks.Start {
	return callbacks.Start{From: callbacks.FromOffset, Offset: offset}
}

var earliest = callbacks.Start{From: callbacks.FromEarliest}

func (s *setup) open(topic string, partition int32, start callbacks.Start) *fetch.Partition {
	s.t.Helper()
	p, err := s.Open(at(topic, partition), start, -1)
	if err != nil {
		s.t.Fatal(err)
	}
	return p
}

// next returns the next batch, skipping those that only report the start
// offset.
func next(t testing.TB, p *fetch.Partition) *fetch.Batch {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), embeddedtest.Patience, errors.New("nothing comes"))
	defer cancel()
	for {
		b, err := p.Next(ctx)
		if err != nil {
			t.Fatalf("%v; the partition: %+v", err, p.State())
		}
		if start, _ := p.Start(); b.Len() > 0 || b.Next != start.Offset {
			return b
		}
	}
}

// offsets reads at least n records and returns their offsets.
func offsets(t testing.TB, p *fetch.Partition, n int) []int64 {
	t.Helper()
	var got []int64
	for len(got) < n {
		for b := next(t, p); b.Len() > 0; {
			got = append(got, read(b).Offset)
		}
	}
	return got
}

// wantOffsets fails the test unless got is exactly the range [first, end).
func wantOffsets(t testing.TB, got []int64, first, end int64) {
	t.Helper()
	for i, o := range got {
		if o != first+int64(i) {
			t.Fatalf("offset %d comes after %d records that begin with %d", o, i, first)
		}
	}
	if int64(len(got)) != end-first {
		t.Fatalf("%d records from offset %d, wanted %d", len(got), first, end-first)
	}
}

// ends reads a partition until it fails, and returns the error.
func ends(t testing.TB, p *fetch.Partition) error {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), embeddedtest.Patience, errors.New("it does not end"))
	defer cancel()
	for {
		if _, err := p.Next(ctx); err != nil {
			return err
		}
	}
}

// twoLeaders starts two brokers with an "orders" topic of two partitions.
// Broker n leads partition n, and each partition has 5 records.
func twoLeaders(t *testing.T) *embedded.Cluster {
	t.Helper()
	c := cluster(t, 2, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
	for p := range int32(2) {
		embeddedtest.Move(t, c, "orders", p, p)
	}
	return c
}
