//go:build unix

package main

import (
	"cmp"
	"fmt"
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
			l := load{Partitions: 2, Rate: 100, Window: 5 * time.Second}
			counts := newTally(l)
			go test.reader.deliver(counts)
			u, err := counts.arrivals.measure(l)
			if got := fmt.Sprint(u.Latency, err); !strings.Contains(got, test.want) {
				t.Errorf("%s: %s, want %s", name, got, test.want)
			}
			time.Sleep(time.Minute) // lets the reader finish
		})
	}
}
