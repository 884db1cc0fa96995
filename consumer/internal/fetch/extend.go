package fetch

import "context"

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
