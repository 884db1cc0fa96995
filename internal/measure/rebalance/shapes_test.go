//go:build unix

package main

import (
	"bytes"
	"hash/crc32"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Every reader runs on an in-process cluster. Speed is not checked.
func TestShapes(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	list := slices.Concat(throughputShapes, deliveriesShapes, dropInShapes, logEndShapes)
	if runtime.GOOS == "linux" {
		list = append(list, memoryShape(12, true))
	}
	r := newRunner(t, "-quick", "-live-heap", "0")
	for _, s := range list {
		got, err := r.measureShape(t.Context(), cluster.Addrs(), s)
		if err != nil {
			t.Fatalf("%s: %v", s, err)
		}
		for _, reader := range s.readers {
			u := got.rounds[reader][0]
			hasExtras := s.load.Memory == (u.Peak > 1) && (s.load.Rate > 0) == (u.Latency.P50 > 0)
			if u.cpu() <= 0 || u.rate() <= 0 || !hasExtras {
				t.Errorf("%s, %s: %v, want each figure of this shape", s, reader, u)
			}
		}
	}
}

func TestUnknownReader(t *testing.T) {
	_, err := newRunner(t, "-reader", "nobody").measureShape(t.Context(), nil, throughputShapes[0])
	if want := "no such reader; there are franz-go group, "; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want %q", err, want)
	}
}

func TestLiveHeap(t *testing.T) {
	for want, args := range map[int][]string{128 << 20: nil, 0: {"-live-heap", "0"}} {
		r := newRunner(t, args...)
		if got := r.loadOf(throughputShapes[0], nil).LiveHeap; got != want {
			t.Errorf("%v: a live heap of %d bytes, want %d", args, got, want)
		}
		if got := r.loadOf(memoryShapes[0], nil).LiveHeap; got != 0 {
			t.Errorf("%v: a live heap of %d bytes while memory is measured, want none", args, got)
		}
	}
}

// roundsOf returns rounds that read one record in the given microseconds.
func roundsOf(micros ...time.Duration) (rounds []usage) {
	for _, n := range micros {
		took := n * time.Microsecond
		rounds = append(rounds, usage{
			Records: 1, CPU: took, Took: took, Peak: float64(n), Latency: latency{100 * took, 200 * took},
		})
	}
	return rounds
}

// A ratio is the median of the rounds' ratios, here 2, and not the ratio of the
// medians, here 1.5.
func TestShapeTables(t *testing.T) {
	rounds := map[string][]usage{
		franzReader: roundsOf(10, 20, 40), recordReader: roundsOf(30, 10, 80),
		franzPoolReader: roundsOf(20, 20, 20), workersReader: roundsOf(30, 30, 30),
		dropInBaseline: roundsOf(40, 40, 40), dropInReader: roundsOf(10, 10, 10),
	}
	logEnd := logEndShapes[0]
	logEnd.readers = []string{franzReader, recordReader, workersReader, dropInReader}
	for _, test := range []struct {
		tables func([]shapeResult) []table
		shape  shape
		want   string
	}{
		{throughputTables, throughputShapes[0], "| 100 B, 8 partitions | 2.00 × | 0.50 × | – | – | – |"},
		{dropInTables, dropInShapes[1], "| 8 | 0.25 × | 4.00 × |"},
		{memoryTables, memoryShapes[3], "| 12, zstd | 40 | 40 | 10 | 80 | – |"},
		{logEndTables, logEnd, "| 500 records/s | franz-go group | 3 | 20.0 | – | 2.0 | 4.0 |"},
		{logEndTables, logEnd, "| assignkit records | 3 | 30.0 | 2.00 × franz-go |"},
		{logEndTables, logEnd, "| assignkit workers | 3 | 30.0 | 1.50 × franz-go pool |"},
		{logEndTables, logEnd, "| assignkit saramagroup | 3 | 10.0 | 0.25 × Sarama |"},
	} {
		if got := test.tables([]shapeResult{{test.shape, rounds}})[0]; !strings.Contains(got.String(), test.want) {
			t.Errorf("want %q in:\n%s", test.want, got)
		}
	}
}

func TestOnlyValueReadersReadValues(t *testing.T) {
	sum := crc32.ChecksumIEEE([]byte("onetwo"))
	for name, want := range map[string]uint32{valueReader: sum, franzValueReader: sum, recordReader: 0} {
		counts := newTally(load{Reader: name, Partitions: 1})
		counts.add(0, []byte("one"))
		counts.add(0, []byte("two"))
		if got := counts.partitions[0].checksum; got != want {
			t.Errorf("%s: checksum = %x, want %x", name, got, want)
		}
	}
}

// Record values compress to about a fifth of their size, as documented.
func TestValuesCompress(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var batch []byte
	for range 500 {
		batch = append(batch, jsonValue(random, 1024)...)
	}
	compressor, err := kgo.DefaultCompressor(kgo.ZstdCompression())
	if err != nil {
		t.Fatal(err)
	}
	packed, _ := compressor.Compress(new(bytes.Buffer), batch)
	if ratio := float64(len(batch)) / float64(len(packed)); ratio < 4 || ratio > 6.5 {
		t.Errorf("values compress %.1f to 1, want about 5", ratio)
	}
}
