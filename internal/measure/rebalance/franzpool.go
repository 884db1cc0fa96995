package main

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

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
