package delivery

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// A partition's records fit into one of Go's time slices, so without a yield
// each partition would finish before another goroutine runs.
const (
	busyPartitions = 50
	busyRecords    = 24
	busyTime       = 250 * time.Microsecond
)

// A busyHandler computes, once every partition has a call in flight.
type busyHandler struct {
	calls, handled atomic.Int64
	begun          chan struct{}
}

func (h *busyHandler) record(context.Context, *consumer.Message) error {
	if h.calls.Add(1) == busyPartitions {
		close(h.begun)
	}
	<-h.begun

	for began := time.Now(); time.Since(began) < busyTime; {
		continue
	}
	h.handled.Add(1)
	return nil
}

func (h *busyHandler) batch(ctx context.Context, b *consumer.Batch) error {
	return h.record(ctx, &b.Messages[0])
}

// interruptions counts how often the caller gets the processor between records.
func (h *busyHandler) interruptions() (n int) {
	for seen := int64(0); seen < busyPartitions*busyRecords; runtime.Gosched() {
		if handled := h.handled.Load(); handled > seen {
			seen = handled
			n++
		}
	}
	return n
}

type consumerOrReader interface {
	Run(context.Context, consumer.Handler) error
	RunBatches(context.Context, consumer.BatchHandler) error
}

// Virtual time stands still while handlers compute, so this test uses real
// time. A slow machine only adds interruptions.
func TestBusyHandlersLetOthersRun(t *testing.T) {
	topic := embedded.Topic{Name: "orders", Partitions: busyPartitions}
	for range busyPartitions {
		topic.Records = append(topic.Records, busyRecords)
	}
	cluster := startCluster(t, topic)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	tests := map[string]struct {
		workers, batchSize int
		reader             bool
	}{
		"Run":               {},
		"RunBatches":        {batchSize: 1},
		"Workers":           {workers: busyPartitions},
		"Reader.Run":        {reader: true},
		"Reader.RunBatches": {reader: true, batchSize: 1},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var c consumerOrReader
			var err error
			if test.reader {
				cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders"})
				cfg.Batch.MaxRecords = test.batchSize
				c, err = consumer.NewReader(cfg)
			} else {
				cfg := config(cluster.Addrs(), name, "orders")
				cfg.Workers = test.workers
				cfg.Batch.MaxRecords = test.batchSize
				c, err = consumer.New(cfg)
			}
			if err != nil {
				t.Fatal(err)
			}

			// Another goroutine competes for the only processor, and ends the
			// run after the last record.
			h := &busyHandler{begun: make(chan struct{})}
			ctx, stop := context.WithCancel(t.Context())
			var interruptions atomic.Int64
			go func() {
				defer stop()
				<-h.begun
				interruptions.Store(int64(h.interruptions()))
			}()
			if test.batchSize > 0 {
				err = c.RunBatches(ctx, h.batch)
			} else {
				err = c.Run(ctx, h.record)
			}

			if err != nil {
				t.Errorf("the run ended with %v, want nil", err)
			}
			if got, want := interruptions.Load(), int64(busyRecords/3); got < want {
				t.Errorf("another goroutine ran %d times between records, want at least %d", got, want)
			}
		})
	}
}
