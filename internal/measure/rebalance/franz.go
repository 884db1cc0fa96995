package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const franzName = "franz-go/cooperative-sticky"

// franzPrefetch is the number of batches queued per partition. It is large, so
// that a partition that waits for a commit does not block the poll loop.
const franzPrefetch = 1000

// franzClient returns franz-go with its cooperative balancer. As in franz-go's
// examples, it has a poll loop and a goroutine per partition, and auto-commits
// the records that are marked as processed.
func franzClient() client {
	return client{franzName, []commits{commitAuto, commitAsync, commitSync}, startFranz}
}

func startFranz(_ context.Context, self *member) (running, error) {
	franz := &franzMember{member: self, workers: map[int32]*franzWorker{}, slots: make(chan struct{}, workerCount)}
	opts := []kgo.Opt{
		kgo.SeedBrokers(self.brokers...), kgo.ConsumerGroup(self.group), kgo.ConsumeTopics(self.topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.OnPartitionsAssigned(franz.assigned), kgo.OnPartitionsRevoked(franz.revoked),
		kgo.OnPartitionsLost(franz.lost),
		kgo.AutoCommitMarks(), kgo.AutoCommitCallback(franz.autoCommitted),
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
	if self.instance != "" {
		opts = append(opts, kgo.InstanceID(self.instance))
	}

	var err error
	franz.client, err = kgo.NewClient(opts...)
	if err != nil {
		return running{}, err
	}

	done := make(chan struct{})
	go func() {
		defer close(done)
		franz.poll()
	}()
	return running{stop: func() error {
		franz.client.Close()
		<-done
		return nil
	}}, nil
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
	committing atomic.Bool // an asynchronous commit is in flight
}

// poll passes fetched records to the workers until the client is closed.
func (f *franzMember) poll() {
	for {
		fetches := f.client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		_, generation := f.client.GroupMetadata()
		f.generation(generation)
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
				if f.commits == commitSync && record.Partition == syncPartition {
					f.committing()
					// Automatic commits pause during this call.
					err := f.client.CommitMarkedOffsets(context.Background())
					f.committed(err)
				}
			}

			if f.commits == commitAsync {
				f.commitAsync(worker, records[len(records)-1])
			}
		}
	}
}

// commitAsync commits up to r, unless the partition has a commit in flight.
// franz-go would queue the commits, which delays the next rebalance. Skipped
// records are marked, so a later commit covers them.
func (f *franzMember) commitAsync(w *franzWorker, r *kgo.Record) {
	if !w.committing.CompareAndSwap(false, true) {
		return
	}
	offsets := map[string]map[int32]kgo.EpochOffset{r.Topic: {r.Partition: {Epoch: r.LeaderEpoch, Offset: r.Offset + 1}}}
	f.committing()
	f.client.CommitOffsets(context.Background(), offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, answer *kmsg.OffsetCommitResponse, err error) {
		w.committing.Store(false)
		f.committed(commitError(answer, err))
	})
}

func (f *franzMember) autoCommitted(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, answer *kmsg.OffsetCommitResponse, err error) {
	if err := commitError(answer, err); err != nil {
		f.commitFailed(err)
	}
}

// commitError is the first error of a commit.
func commitError(answer *kmsg.OffsetCommitResponse, err error) error {
	if err != nil || answer == nil {
		return err
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *franzMember) revoked(ctx context.Context, c *kgo.Client, removed map[string][]int32) {
	if len(removed[f.topic]) == 0 { // franz-go also calls this at the end of a group session
		return
	}
	f.end(removed[f.topic])
	f.revoke(removed[f.topic]...)
	if err := c.CommitMarkedOffsets(ctx); err != nil {
		f.commitFailed(err)
	}
}

func (f *franzMember) lost(_ context.Context, _ *kgo.Client, removed map[string][]int32) {
	f.end(removed[f.topic])
	f.gone(removed[f.topic]...)
}

// end stops the partitions' workers after their current record.
func (f *franzMember) end(partitions []int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range partitions {
		w := f.workers[p]
		if w == nil {
			continue
		}
		delete(f.workers, p)
		close(w.quit)
		<-w.done
	}
}
