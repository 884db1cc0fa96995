//go:build unix

package consumer_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// BenchmarkIdlePartitions measures the CPU time per record with Workers. It
// compares one busy partition alone with one busy partition among 999 idle
// partitions. The records are prefetched. The time includes the in-process
// broker.
func BenchmarkIdlePartitions(b *testing.B) {
	const records = 400_000
	cluster := embeddedtest.Start(b, embedded.Options{},
		embedded.Topic{Name: "load", Partitions: 1}, embedded.Topic{Name: "idle", Partitions: 999})
	fillLoad(b, cluster, 1, records)

	var alone, beside time.Duration
	for i := 0; b.Loop(); i++ {
		alone += workersCPU(b, config(cluster.Addrs(), fmt.Sprint("alone", i), "load"), records)
		beside += workersCPU(b, config(cluster.Addrs(), fmt.Sprint("beside", i), "load", "idle"), records)
	}

	b.ReportMetric(float64(alone)/float64(b.N*records), "cpu-ns/record")
	b.ReportMetric(float64(beside)/float64(alone), "ratio")
}

// workersCPU returns the CPU time taken to handle the prefetched records.
func workersCPU(b *testing.B, cfg consumer.Config, records int64) time.Duration {
	b.Helper()
	cfg.Workers = 64
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.Buffer = 1 << 32
	cfg.PartitionBuffer = 1 << 30
	cfg.CommitInterval = 0
	cfg.TopicInterval = 0
	c, err := consumer.New(cfg)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()

	var handled atomic.Int64
	begin, done := make(chan struct{}), make(chan struct{})
	go c.Run(b.Context(), func(context.Context, *consumer.Message) error {
		<-begin
		if handled.Add(1) == records {
			close(done)
		}
		return nil
	})
	embeddedtest.Eventually(b, "all is prefetched, and the starts are committed", func() bool {
		s := c.Stats()
		for _, p := range s.Partitions {
			if p.Committed < 0 || p.Buffered < (p.End-1000)*100 {
				return false
			}
		}
		return len(s.Partitions) > 0 && len(s.Partitions) == strategy.Count(s.Owned)
	})

	before := cpuTime(b)
	close(begin)
	<-done
	return cpuTime(b) - before
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
