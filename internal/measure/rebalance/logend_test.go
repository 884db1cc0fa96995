//go:build unix

package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A fakeReader delivers 100 records a second from two partitions.
type fakeReader struct {
	copies map[uint64]int // deliveries of the records that do not arrive once
	every  time.Duration  // overrides the time between records
	slow   time.Duration  // the latency of each tenth record; the others take 3 ms
}

func (f fakeReader) deliver(t *tally) {
	for sequence := range uint64(1000) {
		value := stamp(make([]byte, 16), sequence)
		delay := 3 * time.Millisecond
		if sequence%10 == 0 {
			delay = f.slow
		}
		copies, ok := f.copies[sequence]
		if !ok {
			copies = 1
		}
		for range copies {
			time.AfterFunc(delay, func() { t.add(int32(sequence%2), value) })
		}
		time.Sleep(cmp.Or(f.every, 10*time.Millisecond))
	}
}

func TestMeasureLogEnd(t *testing.T) {
	for name, test := range map[string]struct {
		reader fakeReader
		want   string
	}{
		"out of order":   {fakeReader{slow: 200 * time.Millisecond}, "{3ms 200ms} <nil>"},
		"late partition": {fakeReader{copies: map[uint64]int{1: 0, 3: 0, 5: 0}}, "{3ms 3ms} <nil>"},
		"lost":           {fakeReader{copies: map[uint64]int{300: 0}}, "record 300 is lost"},
		"repeated":       {fakeReader{copies: map[uint64]int{300: 3}}, "2 records were repeated"},
		"low rate":       {fakeReader{every: 11 * time.Millisecond}, "fell behind: 91 records/s"},
		"high latency":   {fakeReader{slow: 2 * time.Second}, "with a p99 of 2s"},
	} {
		tune.Bubble(t, func(t *testing.T) {
			l := load{Partitions: 2, Rate: 100, Stamped: true, Window: 5 * time.Second}
			counts := newTally(l)
			go test.reader.deliver(counts)
			u, err := measureLogEnd(l, counts)
			if got := fmt.Sprint(u.Latency, err); !strings.Contains(got, test.want) {
				t.Errorf("%s: %s, want %s", name, got, test.want)
			}
			time.Sleep(time.Minute) // lets the reader finish
		})
	}
}

func TestLogEndSummary(t *testing.T) {
	loads := []Load{
		{Client: franzReader, CPU: []float64{1e4, 2e4, 4e4}},
		{Client: recordReader, CPU: []float64{3e4, 1e4, 8e4}, P50: []float64{6, 4, 5}, P99: []float64{9, 70, 8}},
		{Client: franzPoolReader, CPU: []float64{2e4}},
		{Client: workersReader, CPU: []float64{3e4}},
		{Client: dropInBaseline, CPU: []float64{4e4}},
		{Client: dropInReader, CPU: []float64{1e4}},
	}
	r := &Report{Shapes: []Shape{{Name: "log-end-500", Loads: loads}}}
	var b strings.Builder
	err := r.writeSummary(&b)
	for _, want := range []string{
		"| 500 records/s | assignkit records | 3 | 30.0 | 2.00 × franz-go | 5.0 | 9.0 |",
		"| assignkit workers | 1 | 30.0 | 1.50 × franz-go pool |",
		"| assignkit saramagroup | 1 | 10.0 | 0.25 × Sarama |",
	} {
		if err != nil || !strings.Contains(b.String(), want) {
			t.Errorf("error %v, want %q in:\n%s", err, want, &b)
		}
	}
	loads[0].Problem = "fell behind"
	err = r.writeSummary(&b)
	if err == nil {
		t.Error("a summary was written although franz-go failed, want an error")
	}
}

func TestLogEndSelection(t *testing.T) {
	o, err := parse([]string{"-scenario", "log-end", "-reader", "go group|records"}, io.Discard)
	list := o.wantedShapes()
	if err != nil || len(list) != 3 {
		t.Fatalf("%d shapes and error %v, want 3 shapes", len(list), err)
	}
	want := []string{franzReader, recordReader}
	for _, s := range list {
		if got := o.wantedReaders(&s); !slices.Equal(got, want) {
			t.Errorf("%s: readers %q, want %q", s.name, got, want)
		}
	}
	if got := list[2].load(&o, nil).Each; got != 500 {
		t.Errorf("the short backlog has %d records per partition, want 500", got)
	}
}
