package fetch_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

type (
	askedPartition    = kmsg.FetchRequestTopicPartition
	answeredPartition = kmsg.FetchResponseTopicPartition
)

// The fetch size grows if a broker cuts a batch off at the partition's limit,
// even before the batch's length field.
func TestBatchCutAtLimit(t *testing.T) {
	// The length field ends at byte 12 of a batch, so 11 hides it and 12 shows
	// it. 50 is still within the batch's header of 61 bytes.
	for _, limit := range []int32{1, 11, 12, 50} {
		embeddedtest.RunVirtual(t, strconv.Itoa(int(limit)), func(t *testing.T) {
			s := scripted(t, 1, 3)
			log := []batch{records(0, 1, 0, -1, 0, 1), records(2, 3, 0, -1, 2, 3)}
			s.answer = func(_ int32, _ *kmsg.FetchRequest, p askedPartition, to *answeredPartition) {
				serve(log, p, to)
				to.RecordBatches = to.RecordBatches[:min(len(to.RecordBatches), int(p.PartitionMaxBytes))]
			}
			f := embeddedFetcher(t, s.cluster, fetch.Config{PartitionBytes: limit})
			var partitions []*fetch.Partition
			for p := range int32(3) {
				partitions = append(partitions, f.open("orders", p, from(0)))
			}
			for _, p := range partitions {
				wantOffsets(t, offsets(t, p, 4), 0, 4)
			}
			troubles := count(f, func(fetch.Trouble) bool { return true })
			if troubles > 0 {
				t.Errorf("%d errors were reported", troubles)
			}
		})
	}
}

// MinBytes applies only once a partition has caught up.
func TestMinBytesWhileLagging(t *testing.T) {
	s := scripted(t, 1, 1)
	log := []batch{records(0, 0, 0, -1, 0), records(1, 1, 0, -1, 1)}
	var minBytes [3]int32 // by fetch offset; guarded by s.mu
	s.answer = func(_ int32, r *kmsg.FetchRequest, p askedPartition, to *answeredPartition) {
		minBytes[p.FetchOffset] = r.MinBytes
		serve(log, p, to)
	}
	f := embeddedFetcher(t, s.cluster, fetch.Config{MinBytes: 1000, PartitionBytes: 1})
	wantOffsets(t, offsets(t, f.open("orders", 0, from(0)), 2), 0, 2)
	embeddedtest.Eventually(t, "the log end is polled", func() bool { return s.requests() > 2 })
	s.mu.Lock()
	defer s.mu.Unlock()
	want := []int32{0, 0, 1000}
	if !slices.Equal(minBytes[:], want) {
		t.Errorf("MinBytes by offset is %v, want %v", minBytes, want)
	}
}
