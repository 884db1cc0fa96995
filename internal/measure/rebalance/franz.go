package main

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/wait"
)

// franzPrefetch is the number of batches queued per partition. It is large, so
// that a partition that loads its state does not block the poll loop.
const franzPrefetch = 1000

// startFranz starts franz-go with its cooperative balancer. As in franz-go's
// examples, it has a poll loop and a goroutine per partition, and auto-commits
// the records that are marked as processed.
func startFranz(self *member) (stop func() error, err error) {
	franz := &franzMember{member: self, workers: map[int32]*franzWorker{}, slots: make(chan struct{}, workerCount)}
	opts := []kgo.Opt{
		kgo.SeedBrokers(self.brokers...), kgo.ConsumerGroup(self.topic), kgo.ConsumeTopics(self.topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.OnPartitionsAssigned(franz.assigned), kgo.OnPartitionsRevoked(franz.revoked),
		kgo.OnPartitionsLost(franz.release), kgo.AutoCommitMarks(),
	}
	if self.link != nil {
		opts = append(opts, self.link.franzOptions()...)
	}
	if self.service != nil {
		opts = append(opts, self.service.franzOptions(franz)...)
	}
	if self.consumerProtocol {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	if self.heartbeat > 0 {
		opts = append(opts, kgo.HeartbeatInterval(self.heartbeat))
	}

	franz.client, err = kgo.NewClient(opts...)
	if err != nil {
		return nil, err
	}

	var polling sync.WaitGroup
	polling.Go(franz.poll)
	return func() error {
		franz.client.Close()
		polling.Wait()
		return nil
	}, nil
}

type franzMember struct {
	*member
	client *kgo.Client
	slots  chan struct{} // semaphore that limits the worker pool's running handlers

	mu      sync.Mutex
	workers map[int32]*franzWorker
}

// A franzWorker processes a partition's records.
type franzWorker struct {
	batches    chan []*kgo.Record
	quit, done chan struct{}
}

// poll passes fetched records to the workers until the client is closed.
func (f *franzMember) poll() {
	for {
		fetches := f.client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			f.mu.Lock()
			w := f.workers[p.Partition]
			f.mu.Unlock()
			if w == nil || len(p.Records) == 0 { // the partition may have been revoked since the poll
				return
			}
			select {
			case w.batches <- p.Records:
			case <-w.quit:
			}
		})
	}
}

func (f *franzMember) assigned(_ context.Context, _ *kgo.Client, added map[string][]int32) {
	f.assign(added[f.topic]...)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range added[f.topic] {
		w := &franzWorker{
			batches: make(chan []*kgo.Record, franzPrefetch), quit: make(chan struct{}), done: make(chan struct{}),
		}
		f.workers[p] = w
		if f.work != nil {
			go f.dispatch(w)
		} else {
			go f.consume(w)
		}
	}
}

// consume handles one partition's records in order, until its worker is told to
// quit.
func (f *franzMember) consume(worker *franzWorker) {
	defer close(worker.done)

	// Loading state in the assign callback would hold up later rebalances.
	select {
	case <-worker.quit:
		return
	case <-time.After(f.warmUp):
	}

	for {
		select {
		case <-worker.quit:
			return
		case records := <-worker.batches:
			for _, record := range records {
				if wait.Closed(worker.quit) { // the partition's next owner reads the remaining records
					return
				}

				f.deliver(record.Partition, record.Offset)
				f.client.MarkCommitRecords(record)
			}
		}
	}
}

func (f *franzMember) revoked(ctx context.Context, c *kgo.Client, removed map[string][]int32) {
	if len(removed[f.topic]) == 0 { // franz-go also calls this at the end of a group session
		return
	}
	f.release(ctx, c, removed)
	if f.service != nil {
		f.service.save(removed[f.topic])
	}
	_ = c.CommitMarkedOffsets(ctx) // a failure shows as repeated records
}

// release stops the partitions' workers after their current record.
func (f *franzMember) release(_ context.Context, _ *kgo.Client, removed map[string][]int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range removed[f.topic] {
		w := f.workers[p]
		if w == nil {
			continue
		}
		delete(f.workers, p)
		close(w.quit)
		<-w.done
	}
	f.revoke(removed[f.topic]...)
}

// franzPending bounds a partition's unfinished records, as assignkit's default
// does.
const franzPending = 1000

// dispatch is a hand-written worker pool for one partition. It handles each
// key's records in order, and marks the first unfinished offset for commit. On
// revocation it waits for the running handlers and starts no more.
func (f *franzMember) dispatch(worker *franzWorker) {
	defer close(worker.done)

	queue := keyQueue{byKey: map[string][]*kgo.Record{}, finished: map[int64]bool{}}
	results := make(chan *kgo.Record, workerCount)
	running := 0
	finish := func(r *kgo.Record) {
		running--
		if last := queue.finish(r); last != nil {
			f.client.MarkCommitRecords(last)
		}
	}

	var fetched []*kgo.Record
	for {
		for ; len(fetched) > 0 && queue.unfinished() < franzPending; fetched = fetched[1:] {
			queue.add(fetched[0])
		}

		// A nil channel disables its case. Take a batch only when the last one
		// is queued, and a slot only when a record can start. All partitions
		// share the slots.
		batches := worker.batches
		slots := f.slots
		if len(fetched) > 0 {
			batches = nil
		}
		if len(queue.ready) == 0 {
			slots = nil
		}

		select {
		case fetched = <-batches:
		case r := <-results:
			finish(r)
		case slots <- struct{}{}:
			record := queue.ready[0]
			queue.ready = queue.ready[1:]
			running++
			go func() {
				f.work()
				f.deliver(record.Partition, record.Offset)
				<-f.slots
				results <- record
			}()
		case <-worker.quit:
			for running > 0 {
				finish(<-results)
			}
			return
		}
	}
}

// A keyQueue schedules one partition's records so that each key's records run
// in order.
type keyQueue struct {
	window   []*kgo.Record            // the first unfinished record and all later records
	finished map[int64]bool           // offsets of the finished records in window
	byKey    map[string][]*kgo.Record // unfinished records
	ready    []*kgo.Record            // records that can start now, sorted by offset
}

func (q *keyQueue) unfinished() int { return len(q.window) - len(q.finished) }

func (q *keyQueue) add(r *kgo.Record) {
	key := string(r.Key)
	q.window, q.byKey[key] = append(q.window, r), append(q.byKey[key], r)
	if len(q.byKey[key]) == 1 {
		q.ready = append(q.ready, r)
	}
}

// finish marks r as finished and lets the next record of its key start. If the
// commit position advances, finish returns the last record that can be
// committed; if not, it returns nil.
func (q *keyQueue) finish(r *kgo.Record) (last *kgo.Record) {
	key := string(r.Key)
	if rest := q.byKey[key][1:]; len(rest) > 0 {
		byOffset := func(a, b *kgo.Record) int { return cmp.Compare(a.Offset, b.Offset) }
		i, _ := slices.BinarySearchFunc(q.ready, rest[0], byOffset)
		q.byKey[key], q.ready = rest, slices.Insert(q.ready, i, rest[0])
	} else {
		delete(q.byKey, key)
	}
	q.finished[r.Offset] = true
	for len(q.window) > 0 && q.finished[q.window[0].Offset] {
		last, q.window = q.window[0], q.window[1:]
		delete(q.finished, last.Offset)
	}
	return last
}
