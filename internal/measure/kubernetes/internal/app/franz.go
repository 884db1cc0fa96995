package app

import (
	"context"
	"log"
	"net"
	"net/http"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// A franzMember is the same program on franz-go, with its default balancer and
// timeouts. franz-go has no callback before a move, and loading in the assign
// callback would hold up rebalances. So a partition's worker loads its state.
type franzMember struct {
	*app
	fail  context.CancelCauseFunc
	loads *semaphore.Weighted

	mu      sync.Mutex
	workers map[int32]*worker
}

// A worker is the goroutine of one partition.
type worker struct {
	records chan *kgo.Record
	stop    context.CancelFunc
	done    chan struct{}
}

// workerQueue holds more records than a partition gets in an experiment, so that a
// stuck worker does not block the others.
const workerQueue = 4096

func (a *app) runFranz(ctx context.Context) error {
	failed, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	ctx, stop := signal.NotifyContext(failed, syscall.SIGTERM)
	defer stop()
	m := &franzMember{app: a, fail: fail, loads: semaphore.NewWeighted(concurrentLoads), workers: map[int32]*worker{}}
	dial := func(_ context.Context, kind, address string) (net.Conn, error) { return a.network.Dial(kind, address) }
	client, err := kgo.NewClient(
		kgo.SeedBrokers(a.broker), kgo.Dialer(dial), kgo.ConsumerGroup(a.Group), kgo.ConsumeTopics(a.Group),
		kgo.AutoCommitMarks(),
		kgo.OnPartitionsAssigned(m.assigned), kgo.OnPartitionsRevoked(m.revoked), kgo.OnPartitionsLost(m.stopWorkers),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	a.mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) })
	a.mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		_, generation := client.GroupMetadata()
		if generation <= 0 || ctx.Err() != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(m.dispatch)
	}
	return context.Cause(failed)
}

func (m *franzMember) dispatch(r *kgo.Record) {
	m.mu.Lock()
	w := m.workers[r.Partition]
	m.mu.Unlock()
	if w == nil {
		return
	}
	select {
	case w.records <- r:
	case <-w.done:
	}
}

func (m *franzMember) assigned(_ context.Context, client *kgo.Client, added map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, partition := range added[m.Group] {
		ctx, stop := context.WithCancel(context.Background())
		w := &worker{records: make(chan *kgo.Record, workerQueue), stop: stop, done: make(chan struct{})}
		m.workers[partition] = w
		m.note(journal.Assign, partition)
		m.note(journal.Cold, partition)
		go func() {
			defer close(w.done)
			err := m.work(ctx, client, partition, w.records)
			if ctx.Err() == nil {
				m.fail(err)
			}
		}()
	}
}

func (m *franzMember) revoked(ctx context.Context, client *kgo.Client, removed map[string][]int32) {
	m.stopWorkers(ctx, client, removed)
	err := client.CommitMarkedOffsets(ctx)
	if err != nil {
		log.Print("committing failed: ", err)
	}
}

func (m *franzMember) stopWorkers(_ context.Context, _ *kgo.Client, removed map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, partition := range removed[m.Group] {
		w := m.workers[partition]
		if w == nil {
			continue
		}
		w.stop()
		<-w.done
		delete(m.workers, partition)
		m.note(journal.Release, partition)
	}
}

// work loads a partition's state, and then handles its records until ctx ends
// or one fails.
func (m *franzMember) work(ctx context.Context, client *kgo.Client, partition int32, records <-chan *kgo.Record) error {
	err := m.loads.Acquire(ctx, 1)
	if err != nil {
		return err
	}
	m.note(journal.Load, partition)
	_, err = m.load(ctx, loadTime)
	m.loads.Release(1)
	for err == nil && ctx.Err() == nil {
		select {
		case r := <-records:
			err = m.process(ctx, client, r)
		case <-ctx.Done():
		}
	}
	return err
}

func (m *franzMember) process(ctx context.Context, client *kgo.Client, r *kgo.Record) error {
	for {
		err := m.handle(r.Partition, r.Offset, r.Timestamp)
		if err == nil {
			client.MarkCommitRecords(r)
			return nil
		}
		if !m.hasTag(Retries) {
			return err
		}
		err = poll.Sleep(ctx, time.Second)
		if err != nil {
			return err
		}
	}
}
