package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// BenchmarkCommitAsync commits each record separately, while the coordinator
// withholds its response. ns/record must not grow with the number of records.
func BenchmarkCommitAsync(b *testing.B) {
	for _, protocol := range []consumer.GroupProtocol{consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer} {
		for _, when := range []string{"handler", "shutdown"} {
			for _, records := range []int{8000, 32_000, 128_000} {
				b.Run(fmt.Sprintf("protocol=%s/in=%s/records=%d", protocol, when, records), func(b *testing.B) {
					var total time.Duration
					for b.Loop() {
						total += commitEach(b, protocol, records, when == "shutdown")
					}
					b.ReportMetric(float64(total.Nanoseconds())/float64(b.N*records), "ns/record")
				})
			}
		}
	}
}

// commitEach returns the time from the first commit to the result of the last.
// It commits in the handler, or in OnRevoke at shutdown.
func commitEach(b *testing.B, protocol consumer.GroupProtocol, records int, atShutdown bool) time.Duration {
	b.Helper()
	cluster := embeddedtest.Start(b, embedded.Options{}, embedded.Topic{Name: "load", Partitions: 1})
	fillLoad(b, cluster, 1, records)

	var slow atomic.Bool
	allQueued := make(chan struct{})
	cluster.Fake().ControlKey(kmsg.OffsetCommit.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		if slow.Load() {
			cluster.Fake().SleepControl(func() { <-allQueued })
		}
		return nil, nil, false
	})

	var c *consumer.Consumer
	var began time.Time
	var results sync.WaitGroup
	results.Add(records)
	commit := func(next int64) {
		if next == 1 {
			slow.Store(true)
			began = time.Now()
		}
		offsets := map[strategy.TopicPartition]callbacks.Offset{{Topic: "load"}: {Offset: next}}
		c.CommitAsync(offsets, func(err error) {
			if err != nil {
				b.Errorf("CommitAsync(%d) = %v, want nil", next, err)
			}
			results.Done()
		})
		if next == int64(records) {
			close(allQueued)
		}
	}

	cfg := config(cluster.Addrs(), "g", "load")
	cfg.GroupProtocol = protocol
	cfg.HeartbeatInterval = 0
	cfg.Commits = consumer.CommitManual
	if atShutdown {
		cfg.Callbacks = callbacks.Funcs{
			OnRevoke: func(context.Context, *callbacks.Revocation) error {
				for offset := range int64(records) {
					commit(offset + 1)
				}
				return nil
			},
			OnLost: func(context.Context, *callbacks.Loss) error { return nil },
		}
	}
	c, err := consumer.New(cfg)
	if err != nil {
		b.Fatal(err)
	}

	ended := make(chan error, 1)
	go func() {
		ended <- c.Run(b.Context(), func(_ context.Context, m *consumer.Message) error {
			if !atShutdown {
				commit(m.Offset + 1)
			} else if m.Offset+1 == int64(records) {
				c.Stop()
			}
			return nil
		})
	}()
	results.Wait()
	took := time.Since(began)

	if err := errors.Join(c.Close(), <-ended); err != nil {
		b.Fatal(err)
	}
	return took
}
