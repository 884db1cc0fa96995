package fetch

import (
	"context"
	"errors"
	"slices"
)

// Buffer space stays charged to a partition while its records are queued, and
// while its reader holds them (p.held). Fetcher.route checks the room of a full
// or starved partition again, and then resumes fetching.
//
// Three quarters of Config.Buffer go to whichever partitions prefetch first.
// The rest is divided among all partitions, so that partitions with blocked
// handlers cannot starve the others. Each partition gets one share for fetched
// data and one share for decompression.

// free returns what is left of the three quarters. It may be negative.
func (f *Fetcher) free() int64 {
	return f.cfg.Buffer - f.cfg.Buffer/4 - f.buffered
}

// share returns half of one partition's part of the last quarter.
func (f *Fetcher) share() int64 { return max(1, f.cfg.Buffer/8/int64(max(1, len(f.parts)))) }

// maxBytes returns the size limit for the next response.
func (f *Fetcher) maxBytes() int32 {
	// Leave room for the responses to the other fetch requests in flight.
	return int32(min(int64(f.cfg.MaxBytes), max(f.free()/int64(max(4, f.loops)), f.share())))
}

// hasRoom reports whether there is buffer space to fetch the partition. A
// partition with no buffered bytes can always be fetched.
func (f *Fetcher) hasRoom(p *Partition) bool { return p.bytes == 0 || p.hasOwnRoom() && f.free() > 0 }

func (p *Partition) hasOwnRoom() bool {
	return p.bytes+int64(p.fetcher.cfg.PartitionBytes) <= p.fetcher.cfg.PartitionBuffer
}

// awaitRoom pauses a partition until charge frees space. If only the shared
// limit is reached, any other partition's reader may free it.
func (f *Fetcher) awaitRoom(p *Partition) {
	p.full = true
	if p.hasOwnRoom() && !p.starved {
		p.starved = true
		f.starved = append(f.starved, p)
	}
}

// charge adds bytes to a partition's buffer usage. A negative value frees
// space, and resumes fetching for the partitions that were waiting for space.
func (f *Fetcher) charge(p *Partition, bytes int64) {
	p.bytes += bytes
	f.buffered += bytes
	if bytes >= 0 {
		return
	}

	if p.full {
		f.route(p)
	}

	// A starved partition may have been rescheduled or closed since, and is
	// then no longer full. One that still finds no room joins the new list.
	if f.free() <= 0 {
		return
	}
	starved := f.starved
	f.starved = nil
	for _, q := range starved {
		q.starved = false
		if q.full {
			f.route(q)
		}
	}
}

func (p *Partition) push(c *chunk) {
	p.queue = append(p.queue, c)
	p.fetcher.charge(p, c.size)
	p.wake.Notify()
}

// drop frees all of the partition's records.
func (p *Partition) drop() {
	p.queue, p.held = nil, 0
	p.fetcher.charge(p, -p.bytes)
}

// release frees the space of records that the reader has finished with.
func (p *Partition) release(bytes int64) {
	p.held -= bytes
	p.fetcher.charge(p, -bytes)
}

// take returns the next batch, or nil if there is none. The call shows that the
// reader has finished with the previous batch, so take frees its space first. A
// permanent error comes only after the queued records.
func (p *Partition) take() (*Batch, error) {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	p.recycle(len(p.loan.buffers))
	p.release(p.held)
	if len(p.queue) == 0 {
		return nil, p.err
	}
	return p.decodeNext()
}

// decodeNext takes a batch from the queue. The caller must hold the mutex,
// which is released during decompression. That is safe because only the reader
// uses a queued chunk, and other goroutines only append to the queue or drop
// all of it.
func (p *Partition) decodeNext() (*Batch, error) {
	f := p.fetcher
	// budget limits the memory for decompressed records.
	c, budget := p.queue[0], min(f.share(), f.cfg.PartitionBuffer-p.bytes)

	// The reader has passed the earlier records, so their timestamps can be
	// kept more coarsely.
	p.thinTimeline(c.next.Offset)
	f.mu.Unlock()
	b, err := c.decode(budget, f.pool)
	f.mu.Lock()

	switch {
	case errors.Is(p.err, ErrClosed):
		// Close has freed the partition's space meanwhile. Nothing would free a
		// new charge.
		return nil, p.err
	case err != nil:
		// Delivering the later chunks would skip the undecodable records.
		p.fail(c.next.Offset, err)
		p.drop()
		return nil, p.err
	}

	// Decompressed records take new memory. The chunk's own is freed with its
	// last batch, as uncompressed records point into it.
	f.charge(p, b.Bytes)
	if len(c.raw) == 0 {
		p.queue = dropFirst(p.queue)
		b.Bytes += c.size
	}
	p.held += b.Bytes

	// With Config.Reuse, note the buffers that a later call may recycle.
	if f.pool != nil {
		p.lend(b)
	}
	return b, nil
}

// dropFirst removes a queue's first element. A queue that empties keeps that
// place, so one that never holds more allocates only once.
func dropFirst(queue []*chunk) []*chunk {
	queue[0] = nil
	if len(queue) == 1 {
		return queue[:0]
	}
	return queue[1:]
}

// Extend appends the next batch to b, which must be the latest result of Next.
// Both batches keep their buffer space until Trim or Next frees it.
//
// Extend waits for the next batch until ctx ends. It appends a batch that is
// already prefetched even if ctx has ended. It returns false at once if the
// buffer is full, or if a rewind or an error is pending. The following call of
// Next returns that rewind or error.
func (p *Partition) Extend(ctx context.Context, b *Batch) bool {
	for {
		extended, possible := p.tryExtend(b)
		if extended || !possible {
			return extended
		}

		select {
		case <-p.wake:
		case <-ctx.Done():
			return false
		}
	}
}

// tryExtend is like Extend, but without waiting. It also reports whether
// waiting may help.
func (p *Partition) tryExtend(b *Batch) (extended, possible bool) {
	f := p.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()

	switch {
	case p.held >= f.cfg.PartitionBuffer, p.held >= f.share() && f.free() <= 0:
		// The reader holds all the memory that it may, and must use it first.
		return false, false
	case len(p.queue) == 0:
		// A failed or full partition is not fetched, so nothing would arrive.
		return false, p.err == nil && !p.full
	case p.queue[0].rewind:
		// A batch's offsets must ascend, and the reader must see the rewind.
		return false, false
	}

	next, err := p.decodeNext()
	if err != nil {
		return false, false
	}

	b.add(next.part)
	for _, part := range next.later {
		b.add(part)
	}

	b.Next = next.Next
	b.LeaderEpoch = next.LeaderEpoch
	b.HighWatermark = next.HighWatermark
	// Not a sum: Trim frees all but this much.
	b.Bytes = next.Bytes
	return true, true
}

// Trim frees the buffer space of an extended batch, except for the records that
// the last Extend appended. The caller must have finished with the earlier
// records.
func (p *Partition) Trim(b *Batch) {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	p.recycle(p.loan.latest)
	p.release(max(0, p.held-b.Bytes))
}

// With Config.Reuse, a buffer goes back to the pool only on the goroutine that
// reads its partition, when that asks for further records. A reader that is
// stuck in a handler asks for none, and closing a partition gives nothing back.

// A loan lists the pooled buffers that a partition's reader may still use.
type loan struct {
	buffers [][]byte
	latest  int // the index of the first buffer of the latest batch
}

// lend adds the buffers that no batch after b needs.
func (p *Partition) lend(b *Batch) {
	b.lender = p
	p.loan.latest = len(p.loan.buffers)
	p.loan.buffers = append(p.loan.buffers, b.buffers...)
}

// recycle returns the first n buffers of the loan to the pool.
func (p *Partition) recycle(n int) {
	p.fetcher.pool.Put(p.loan.buffers[:n])
	p.loan = loan{buffers: slices.Delete(p.loan.buffers, 0, n)}
}

// Keep leaves the memory of the batch's records to the garbage collector, so
// that they stay valid. Only the partition's reader may call it.
func (b *Batch) Keep() {
	// Without Config.Reuse there is no lender, and records stay valid anyway.
	p := b.lender
	if p == nil {
		return
	}

	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	p.loan = loan{}

	// Uncompressed records lie in their chunk, which may have more to decode.
	if len(p.queue) > 0 {
		p.queue[0].buffer = nil
	}
}
