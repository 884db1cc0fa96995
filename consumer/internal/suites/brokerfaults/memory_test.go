package brokerfaults_test

import (
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/klauspost/compress/zstd"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

const (
	recordBytes = 10_000
	batchBytes  = recordBytes * sim.BatchRecords
)

// compressed runs a test on a cluster whose batches compress to less than 1% of
// their size.
func compressed(t *testing.T, test func(w *world)) {
	t.Helper()
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	encoder.EncodeAll([]byte("its channel must be made outside the bubble"), nil)
	simulate(t, sim.Options{RecordBytes: recordBytes, Zstd: encoder}, test)
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties sync.Pool
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestBuffersBoundACompressedBacklog(t *testing.T) {
	tune.Slow(t)
	const (
		partitions = 48
		overhead   = 4 << 20 // connections, decoders and goroutines
	)
	for name, c := range map[string]struct {
		config consumer.Config
		limit  int64
	}{
		"Buffer":          {consumer.Config{Buffer: 8 << 20}, 8 << 20},
		"PartitionBuffer": {consumer.Config{PartitionBuffer: 128 << 10}, partitions * 128 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			compressed(t, func(w *world) {
				w.CreateTopic(orders, partitions)
				ids := w.produceAll(partitions, 200) // 92 MiB
				before, release := liveHeap(), make(chan struct{})
				w.start(setup{config: c.config, handle: func(*consumer.Message) { <-release }})
				time.Sleep(10 * time.Second)
				held := liveHeap() - before
				close(release)
				w.t.Logf("%.1f MiB are held", float64(held)/(1<<20))
				if limit := c.limit + partitions*batchBytes + overhead; held > limit {
					w.t.Errorf("%d bytes are held, want at most %d", held, limit)
				}
				w.expectHandled(time.Minute, ids)
			})
		})
	}
}

func TestBatchPastTheLimitEndsRun(t *testing.T) {
	old := sarama.MaxDecompressedBatchSize
	t.Cleanup(func() { sarama.MaxDecompressedBatchSize = old })
	sarama.MaxDecompressedBatchSize = batchBytes / 2
	for name, s := range map[string]setup{
		"member": {},
		"reader": {api: viaReader},
		"reader with a future end": {
			api: viaReader, to: consumer.End{To: consumer.ToTimestamp, Time: time.Now().Add(time.Hour)},
		},
	} {
		t.Run(name, func(t *testing.T) {
			compressed(t, func(w *world) {
				w.CreateTopic(orders, 1)
				small := w.Produce(at(0), 2)
				w.Produce(at(0), sim.BatchRecords)
				w.Produce(at(0), 1)
				a := w.start(s)
				<-a.Done
				if !errors.Is(a.Result(), consumer.ErrBatchTooLarge) ||
					!strings.Contains(a.Result().Error(), "orders-0") {
					w.t.Errorf("Run returned %v, want ErrBatchTooLarge with the partition", a.Result())
				}
				w.expectHandled(0, small)
				w.expectCommitted(at(0), 2)
			})
		})
	}
}
