//go:build unix

package main

import (
	"bytes"
	"hash/crc32"
	"io"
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

// The throughput workloads run on an in-process cluster. Speed is not checked.
func TestShapes(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	m := &runner{options: &options{quick: true, records: 2400}, report: &Report{}, progress: io.Discard}
	list := slices.DeleteFunc(slices.Clone(shapes[1:]), func(s shape) bool {
		return s.memory && (s.name != "memory-12-zstd" || runtime.GOOS != "linux")
	})
	if err := m.throughput(t.Context(), cluster.Addrs(), list, 1); err != nil {
		t.Fatal(err)
	}
	for _, s := range list {
		loads := m.report.shape(s.name).Loads
		if len(loads) != len(s.readers()) {
			t.Errorf("%s: results of %d readers, want %d", s.name, len(loads), len(s.readers()))
		}
		for _, l := range loads {
			if l.Problem != "" || l.CPU[0] <= 0 || l.Rate[0] <= 0 || s.rate > 0 && l.Sent[0] <= 0 {
				t.Errorf("%s: %+v", s.name, l)
			}
			if s.memory && (len(l.Peak) != 1 || l.Peak[0] < 1) {
				t.Errorf("%s: %+v, want the peak memory of one round", s.name, l)
			}
			if s.logEnd && s.rate > 0 && (len(l.P50) != 1 || len(l.P99) != 1) {
				t.Errorf("%s: %+v, want the latencies of one round", s.name, l)
			}
		}
	}
}

func TestShapeSelection(t *testing.T) {
	for scenario, want := range map[string]int{"throughput": 5, "throughput$": 1, "throughput-wide": 1, "join": 0} {
		o, err := parse([]string{"-scenario", scenario}, io.Discard)
		if got := len(o.wantedShapes()); err != nil || got != want {
			t.Errorf("%s selects %d shapes, want %d: %v", scenario, got, want, err)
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
		t.Errorf("values compress %.1f to 1", ratio)
	}
}

func TestShapeVerdictsAndTables(t *testing.T) {
	rate := []float64{100, 100, 100}
	r := &Report{Shapes: []Shape{
		{Name: "throughput-zstd", Loads: []Load{{Client: recordReader, Problem: "it hangs"}}},
		{Name: "throughput-wide", Records: 9, Size: 200, Partitions: 3, Loads: []Load{
			{Client: franzReader, CPU: []float64{100, 200, 400}, Rate: rate},
			{Client: recordReader, CPU: []float64{90, 100, 800}, Rate: rate},
		}},
		{Name: "throughput-trickle", Window: time.Second, Loads: []Load{
			{Client: franzReader, CPU: []float64{2e6, 2e6, 2e6}, Rate: rate, Sent: []float64{1e4, 1e4, 1e4}},
			{Client: recordReader, CPU: []float64{1e6, 1e6, 1e6}, Rate: rate, Sent: []float64{16e3, 16e3, 1e3}},
		}},
	}}
	r.Verdicts = r.check()
	var page bytes.Buffer
	if err := r.writeMarkdown(&page, ""); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"reads 9 records of 200 bytes from 3 partitions\n", "| assignkit records | 3 | 0.100 | 0.090 | 0.90 × |",
		"| assignkit records | 3 | 10.0 | 0.50 × | 16.0 | 1.60 × |", "| **missed** | it hangs |",
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("%q is not in the page:\n%s", want, &page)
		}
	}
}
