package fetch_test

import (
	"bytes"
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/reusetest"
)

const (
	reuseRecords    = 400 // in each partition
	reusePartitions = 4
	reuseBuffer     = 256 << 10
)

// forEachReusing runs a test with a fetcher that reuses buffers, for records
// with and without compression.
func forEachReusing(t *testing.T, test func(*testing.T, *setup)) {
	for _, codec := range []reusetest.Codec{reusetest.None, reusetest.Zstd} {
		embeddedtest.RunVirtual(t, codec.Name, func(t *testing.T) {
			c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: reusePartitions})
			producer := reusetest.NewProducer(t, c.Addrs(), codec)
			for partition := range int32(reusePartitions) {
				producer.Write(at("orders", partition), 0, reuseRecords)
			}
			test(t, embeddedFetcher(t, c, fetch.Config{Reuse: true, Buffer: reuseBuffer, PartitionBytes: 16 << 10}))
		})
	}
}

// recordsOf returns the records that are left in a batch.
func recordsOf(b *fetch.Batch) (list []fetch.Record) {
	for b.Len() > 0 {
		var record fetch.Record
		b.Read(&record)
		list = append(list, record)
	}
	return list
}

// wantIntact checks records of orders-0.
func wantIntact(t *testing.T, list []fetch.Record) {
	t.Helper()
	if len(list) == 0 {
		t.Fatal("no records to check, want some")
	}
	for _, got := range list {
		want := reusetest.Record(at("orders", 0), got.Offset)
		if !bytes.Equal(got.Key, want.Key) || !bytes.Equal(got.Value, want.Value) {
			t.Fatalf("record %d = %q: %.60q, want %q: %.60q", got.Offset, got.Key, got.Value, want.Key, want.Value)
		}
	}
}

// readOthers reads all partitions but the first, which overwrites the pool's
// buffers.
func (s *setup) readOthers() {
	for partition := int32(1); partition < reusePartitions; partition++ {
		p := s.open("orders", partition, from(0))
		offsets(s.t, p, reuseRecords)
		p.Close()
	}
}

func TestReusedRecordsOutliveTheirPartition(t *testing.T) {
	forEachReusing(t, func(t *testing.T, f *setup) {
		p := f.open("orders", 0, from(0))
		held := recordsOf(next(t, p))

		p.Close()
		f.readOthers()

		wantIntact(t, held)
	})
}

func TestKeptRecordsOutliveLaterBatches(t *testing.T) {
	forEachReusing(t, func(t *testing.T, f *setup) {
		p := f.open("orders", 0, from(0))
		b := next(t, p)
		p.Extend(t.Context(), b)
		kept := recordsOf(b)

		b.Keep()
		p.Trim(b)
		offsets(t, p, reuseRecords-len(kept))
		f.readOthers()

		wantIntact(t, kept)
	})
}

func TestTrimSparesTheRecordsOfTheLastExtend(t *testing.T) {
	forEachReusing(t, func(t *testing.T, f *setup) {
		p := f.open("orders", 0, from(0))
		b := next(t, p)
		finished := b.Next
		if !p.Extend(t.Context(), b) {
			t.Fatal("Extend = false, want true")
		}
		b.Skip(finished)

		// The second call must not take the same records for earlier ones.
		p.Trim(b)
		p.Trim(b)
		f.readOthers()

		wantIntact(t, recordsOf(b))
	})
}
