package main

import (
	"context"
	"math/bits"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// These readers reuse memory. Like valueReader, they read each value.
const (
	reuseReader      = "assignkit reusing"
	reuseBatchReader = "assignkit reusing batches"
	franzPoolsReader = "franz-go with pools"
)

func reusesMessages(reader string) bool { return reader == reuseReader || reader == reuseBatchReader }

// readFranzPools uses all the pools that franz-go offers, and recycles each record.
func readFranzPools(ctx context.Context, l load, t *tally) error {
	c, err := newFranzReader(l, t, kgo.WithPools(new(franzPools)))
	if err != nil {
		return err
	}
	defer c.Close()

	return pollFranz(ctx, c, func(p kgo.FetchTopicPartition) {
		for _, r := range p.Records {
			t.add(p.Partition, r.Value)
			r.Recycle()
		}
	})
}

// franzPools keeps slices by size, because franz-go clears a slice's whole capacity
// when it returns it.
type franzPools struct {
	records slicePool[kgo.Record]
	bytes   slicePool[byte]
}

var (
	_ kgo.PoolRecords         = (*franzPools)(nil)
	_ kgo.PoolDecompressBytes = (*franzPools)(nil)
)

// zstdRatio is a little more than the workload's values shrink by.
const zstdRatio = 6

func (p *franzPools) GetRecords(n int) []kgo.Record   { return p.records.get(n) }
func (p *franzPools) PutRecords(records []kgo.Record) { p.records.put(records) }
func (p *franzPools) PutDecompressBytes(b []byte)     { p.bytes.put(b) }

func (p *franzPools) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	return p.bytes.get(zstdRatio * len(compressed))
}

// A slicePool has a pool for each power of two of a slice's capacity.
type slicePool[T any] [bits.UintSize]sync.Pool

// get returns an empty slice with a capacity of at least n. One that is too small
// is dropped, so the slices of a pool grow to the size that is needed.
func (p *slicePool[T]) get(n int) []T {
	pooled, ok := p[bits.Len(uint(n))].Get().(*[]T)
	if ok && cap(*pooled) >= n {
		return (*pooled)[:0]
	}
	return make([]T, 0, n)
}

func (p *slicePool[T]) put(s []T) { p[bits.Len(uint(cap(s)))].Put(&s) }
