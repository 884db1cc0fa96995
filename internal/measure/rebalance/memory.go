package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
)

// The memory workloads read a backlog more slowly than the brokers deliver it,
// so every client fills its buffers.
const (
	memoryName    = "memory"
	memoryBrokers = 3
	memoryLimit   = "256MiB"
	memoryBatch   = 64 << 10 // the producer's batch size, before compression
	handlerSpeed  = 10e6     // bytes a second, for all partitions together

	unlimitedReader = "assignkit without a limit"
	transactReader  = "assignkit transact"
)

// memoryReaders lists the readers that no other workload has.
var memoryReaders = []reader{{unlimitedReader, readAssignkitRecords}, {transactReader, readTransact}}

// memoryColumns lists the readers of the memory workloads.
var memoryColumns = []struct{ reader, head string }{
	{dropInBaseline, "Sarama"},
	{franzReader, "franz-go"},
	{dropInReader, "saramagroup"},
	{recordReader, "Run"},
	{reuseReader, "Run, reusing"},
	{batchReader, "RunBatches"},
	{reuseBatchReader, "RunBatches, reusing"},
	{transactReader, "transact"},
	{unlimitedReader, "Run without a limit"},
}

func memoryShape(partitions int32, zstd bool) shape {
	s := shape{
		name: fmt.Sprint(memoryName, "-", partitions), title: strconv.Itoa(int(partitions)), memory: true,
		partitions: partitions, size: 1024, zstd: zstd, share: 0.2, run: 56, round: 150 * time.Second,
	}
	if zstd {
		s.name += "-zstd"
		s.title += ", zstd"
	}
	return s
}

// A slowHandler stands for a database that takes handlerSpeed. It leaves twice
// each value as garbage. It is safe for concurrent use.
type slowHandler struct {
	records int64         // how many records to handle
	done    chan struct{} // closed after those

	began   atomic.Pointer[time.Time]
	handled atomic.Int64
	garbage atomic.Pointer[[]byte]
}

// newSlowHandler returns a handler for a quarter of a backlog. The rest keeps
// the buffers full.
func newSlowHandler(l load) *slowHandler {
	return &slowHandler{records: l.Each * int64(l.Partitions) / 4, done: make(chan struct{})}
}

func (h *slowHandler) handle(value []byte) {
	h.began.CompareAndSwap(nil, new(time.Now()))
	h.garbage.Store(new(make([]byte, 2*len(value))))
	n := h.handled.Add(1)
	due := time.Duration(n) * time.Duration(len(value)) * time.Second / handlerSpeed
	early := due - time.Since(*h.began.Load())
	if early > 5*time.Millisecond { // shorter sleeps are imprecise
		time.Sleep(early)
	}
	if n == h.records {
		close(h.done)
	}
}

// measure waits for the handler's last record.
func (h *slowHandler) measure() (usage, error) {
	<-h.done
	peak, err := peakMemory()
	return usage{Took: time.Since(*h.began.Load()), Records: h.records, Peak: peak}, err
}

// peakMemory returns the process's peak resident memory in MiB. Linux's rusage
// would include the parent's peak.
func peakMemory() (float64, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, fmt.Errorf("measuring memory needs Linux: %w", err)
	}
	_, rest, found := strings.Cut(string(status), "VmHWM:")
	if !found {
		return 0, errors.New("/proc/self/status has no VmHWM")
	}
	var kib float64
	_, err = fmt.Sscan(rest, &kib)
	return kib / 1024, err
}

// readTransact copies each record to another topic.
func readTransact(ctx context.Context, l load, t *tally) error {
	s, err := transact.New(transact.Config{Prefix: l.Group, Consumer: consumer.Config{
		Brokers: l.Brokers, Group: l.Group, Topics: []string{l.Topic}, Logger: slog.New(slog.DiscardHandler),
	}})
	if err != nil {
		return err
	}

	topic := l.copies().Topic
	if l.Keyed {
		t.keys.commits.Add(1)
		go func() {
			<-t.keys.done
			s.Stop()
		}()
	}
	err = s.Run(ctx, func(_ context.Context, b *consumer.Batch, out *transact.Output) error {
		for i := range b.Messages {
			m := &b.Messages[i]
			t.add(b.Partition, m.Value)
			record := &sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(m.Value)}
			if l.Keyed {
				record.Key = sarama.ByteEncoder(m.Key)
			}
			if err := out.Produce(record); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || !l.Keyed {
		return err
	}

	t.keys.commits.Done()
	<-ctx.Done()
	return ctx.Err()
}

// memoryTable returns a row for each memory workload.
func (r *Report) memoryTable() table {
	t := table{title: "Peak resident MiB in a backlog, with GOMEMLIMIT=" + memoryLimit, head: []string{"partitions"}}
	for _, c := range memoryColumns {
		t.head = append(t.head, c.head)
	}
	for _, s := range shapes {
		loads := r.shape(s.name).Loads
		if !s.memory || len(loads) == 0 {
			continue
		}
		cells := []string{s.title}
		for _, c := range memoryColumns {
			cells = append(cells, peakCell(loads, c.reader))
		}
		t.rows = append(t.rows, cells)
		for _, l := range loads {
			if l.Problem != "" {
				t.problems = append(t.problems, s.name+", "+l.Client+" failed: "+l.Problem)
			}
		}
	}
	return t
}

// peakCell formats a reader's highest peak.
func peakCell(loads []Load, reader string) string {
	for _, l := range loads {
		if l.Client == reader && len(l.Peak) > 0 {
			return fmt.Sprintf("%.0f", slices.Max(l.Peak))
		}
	}
	return none
}
