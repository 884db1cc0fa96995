// Command replay counts one hour of a topic's records by key. It reads all
// partitions between two timestamps and then exits. It does not affect the
// topic's other consumers.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

func main() {
	brokers := flag.String("brokers", "", "comma-separated host:port addresses (default: an in-process cluster)")
	topic := flag.String("topic", "orders", "topic to count")
	hour := flag.String("hour", "2026-01-31T12:00:00Z", "start of the hour, in RFC 3339 format")
	flag.Parse()
	from, err := time.Parse(time.RFC3339, *hour)
	if err != nil {
		log.Fatal(err)
	}
	addrs, stop := strings.Split(*brokers, ","), func() {}
	if *brokers == "" {
		addrs, stop = embeddedCluster(*topic, from.Add(-30*time.Minute))
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	err = replay(ctx, addrs, *topic, from, os.Stdout)
	cancel()
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func replay(ctx context.Context, brokers []string, topic string, hour time.Time, out io.Writer) error {
	r, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: brokers,
		Ranges: []consumer.Range{{
			Topic: topic,
			From:  callbacks.Start{From: callbacks.FromTimestamp, Time: hour},
			To:    consumer.End{To: consumer.ToTimestamp, Time: hour.Add(time.Hour)},
		}},
	})
	if err != nil {
		return err
	}
	var mu sync.Mutex // guards counts, because each partition has its own goroutine
	counts := map[string]int{}
	if err := r.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		mu.Lock()
		defer mu.Unlock()
		counts[string(m.Key)]++
		return nil
	}); err != nil {
		return err // an interrupted run returns consumer.ErrIncomplete
	}
	for _, p := range r.Progress() {
		fmt.Fprintf(out, "%s-%d: offsets %d to %d\n", p.Partition.Topic, p.Partition.Partition, p.First, p.Last)
	}
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(out, "%s: %d\n", key, counts[key])
	}
	return nil
}
