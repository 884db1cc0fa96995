package fetch

import "slices"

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
