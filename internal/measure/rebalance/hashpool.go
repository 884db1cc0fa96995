package main

import (
	"context"
	"hash/crc32"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// readFranzPool is the peer of Workers in CPU measurements. Like Workers, it
// keeps each key's order, and commits only up to the first unfinished record.
//
// A key's hash picks its goroutine, so a slow key holds up others.
// [franzMember.dispatch] avoids that, but does more work for each record.
func readFranzPool(ctx context.Context, l load, t *tally) error {
	client, err := newFranzReader(l, t, kgo.AutoCommitMarks())
	if err != nil {
		return err
	}
	defer client.Close()

	windows := make([]commitWindow, l.Partitions)
	queues := make([]chan *poolTask, logEndWorkers)
	for i := range queues {
		queues[i] = make(chan *poolTask, franzPending)
		defer close(queues[i])
		go func() {
			for task := range queues[i] {
				partition := task.record.Partition
				t.add(partition, task.record.Value)
				if last := windows[partition].finish(task); last != nil {
					client.MarkCommitRecords(last)
				}
			}
		}()
	}

	return pollFranz(ctx, client, func(p kgo.FetchTopicPartition) {
		for _, record := range p.Records {
			worker := crc32.ChecksumIEEE(record.Key) % logEndWorkers
			queues[worker] <- windows[p.Partition].add(record)
		}
	})
}

type poolTask struct {
	record   *kgo.Record
	finished bool // guarded by its window's lock
}

// A commitWindow holds a partition's records from the first unfinished one on.
type commitWindow struct {
	mu    sync.Mutex
	tasks []*poolTask
}

func (w *commitWindow) add(record *kgo.Record) *poolTask {
	w.mu.Lock()
	defer w.mu.Unlock()

	task := &poolTask{record: record}
	w.tasks = append(w.tasks, task)
	return task
}

// finish marks a task as finished. It returns the last record that can now be
// committed, or nil if an earlier one is unfinished.
func (w *commitWindow) finish(task *poolTask) (last *kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()

	task.finished = true
	for len(w.tasks) > 0 && w.tasks[0].finished {
		last = w.tasks[0].record
		w.tasks = w.tasks[1:]
	}
	return last
}
