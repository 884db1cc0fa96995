package main

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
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

	done := make(chan struct{})
	go func() {
		defer close(done)
		franz.poll()
	}()
	return func() error {
		franz.client.Close()
		<-done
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
				select {
				case <-worker.quit: // the partition's next owner reads the remaining records
					return
				default:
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
