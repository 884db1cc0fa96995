package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A tally counts records by partition. Each partition's counter has its own
// cache line, so counting is equally cheap for all readers.
type tally struct {
	partitions []count
	each       int64
	readValues bool                      // add reads every byte of each value
	complete   sync.WaitGroup            // counts the partitions that are not fully read
	first      atomic.Pointer[time.Time] // when the first record arrived
	slow       *slowHandler              // nil unless memory is measured
	keys       *keyOrder                 // nil unless the load is keyed
	arrivals   *arrivals                 // nil unless the load has a Rate
}

type count struct {
	records, bytes int64
	checksum       uint32 // of all values, if they are read
	_              [108]byte
}

func newTally(l load) *tally {
	t := &tally{partitions: make([]count, l.Partitions), each: l.Each}
	t.readValues = readsValues(l.Reader)
	t.complete.Add(int(l.Partitions))
	if l.Rate > 0 {
		t.arrivals = newArrivals(l)
	}
	if l.Keyed {
		t.keys = newKeyOrder(l)
	}
	if l.Memory {
		t.slow = newSlowHandler(l)
	}
	return t
}

func (t *tally) add(partition int32, value []byte) {
	if t.keys != nil {
		t.keys.add(value)
		return
	}
	if t.slow != nil {
		t.slow.handle(value)
		return
	}
	if t.arrivals != nil {
		t.arrivals.add(partition, value)
		return
	}
	c := &t.partitions[partition]
	c.records++
	c.bytes += int64(len(value))
	if t.readValues {
		c.checksum = crc32.Update(c.checksum, crc32.IEEETable, value)
	}
	if c.records == 1 {
		t.first.CompareAndSwap(nil, new(time.Now()))
	}
	if c.records == t.each {
		t.complete.Done()
	}
}

// measure waits for the records that a load's measurement covers. In a plain
// backlog, it checks their number and size.
func (t *tally) measure(l load, started time.Time) (usage, error) {
	switch {
	case t.slow != nil:
		return t.slow.measure()
	case t.keys != nil:
		return t.keys.measure(started)
	case t.arrivals != nil:
		return t.arrivals.measure(l)
	}

	t.complete.Wait()
	if l.FromFirst {
		started = *t.first.Load()
	}
	took := time.Since(started)
	for p := range t.partitions {
		if got := &t.partitions[p]; got.records != l.Each || got.bytes != l.Each*int64(l.Size) {
			return usage{}, fmt.Errorf("partition %d: %d records of %d bytes in all, there are %d of %d each",
				p, got.records, got.bytes, l.Each, l.Size)
		}
	}
	return usage{Took: took, Records: l.Each * int64(l.Partitions)}, nil
}

const backlogKeys = 50_000

// A keyOrder numbers the records of each key, and checks that they arrive once
// and in that order. A value begins with its key's number and its own.
type keyOrder struct {
	next    [backlogKeys]uint32
	wrong   atomic.Bool
	records int64 // in the backlog
	arrived atomic.Int64
	done    chan struct{}  // closed at the last record
	commits sync.WaitGroup // counts a reader that has yet to commit its last transaction
}

func newKeyOrder(l load) *keyOrder {
	return &keyOrder{records: l.Each * int64(l.Partitions), done: make(chan struct{})}
}

// number gives a record one of its partition's keys, and a numbered copy of its
// value.
func (o *keyOrder) number(r *kgo.Record, partitions int32, random *rand.Rand) {
	key := r.Partition + partitions*random.Int32N(backlogKeys/partitions)
	value := binary.BigEndian.AppendUint32(make([]byte, 0, len(r.Value)), uint32(key))
	value = binary.BigEndian.AppendUint32(value, o.next[key])
	o.next[key]++
	r.Key = strconv.AppendInt(nil, 1e9+int64(key), 10)
	r.Value = append(value, r.Value[len(value):]...)
}

// add checks a record. Calls for different keys may be concurrent.
func (o *keyOrder) add(value []byte) {
	key, number := binary.BigEndian.Uint32(value), binary.BigEndian.Uint32(value[4:])
	if o.next[key] != number {
		o.wrong.Store(true)
	}
	o.next[key]++
	if o.arrived.Add(1) == o.records {
		close(o.done)
	}
}

func (o *keyOrder) isDone() bool { return o.arrived.Load() >= o.records }

// measure waits for the last record, and the last transaction.
func (o *keyOrder) measure(started time.Time) (usage, error) {
	<-o.done
	o.commits.Wait()
	if o.wrong.Load() {
		return usage{}, errors.New("a record was lost, repeated or out of its key's order")
	}
	return usage{Took: time.Since(started), Records: o.records}, nil
}

// handlerSpeed is in bytes a second, for all partitions together.
const handlerSpeed = 10e6

// A slowHandler stands for a database that takes handlerSpeed. It leaves twice
// each value as garbage. It is safe for concurrent use.
type slowHandler struct {
	records int64         // how many records to handle
	done    chan struct{} // closed after those

	began   atomic.Pointer[time.Time]
	handled atomic.Int64
	garbage atomic.Pointer[[]byte]
}

// newSlowHandler returns a handler for a quarter of a backlog. The rest keeps
// the buffers full.
func newSlowHandler(l load) *slowHandler {
	return &slowHandler{records: l.Each * int64(l.Partitions) / 4, done: make(chan struct{})}
}

func (h *slowHandler) handle(value []byte) {
	h.began.CompareAndSwap(nil, new(time.Now()))
	h.garbage.Store(new(make([]byte, 2*len(value))))
	n := h.handled.Add(1)
	due := time.Duration(n) * time.Duration(len(value)) * time.Second / handlerSpeed
	early := due - time.Since(*h.began.Load())
	if early > 5*time.Millisecond { // shorter sleeps are imprecise
		time.Sleep(early)
	}
	if n == h.records {
		close(h.done)
	}
}

// measure waits for the handler's last record.
func (h *slowHandler) measure() (usage, error) {
	<-h.done
	peak, err := peakMemory()
	return usage{Took: time.Since(*h.began.Load()), Records: h.records, Peak: peak}, err
}

// peakMemory returns the process's peak resident memory in MiB. Linux's rusage
// would include the parent's peak.
func peakMemory() (float64, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, fmt.Errorf("measuring memory needs Linux: %w", err)
	}
	_, rest, found := strings.Cut(string(status), "VmHWM:")
	if !found {
		return 0, errors.New("/proc/self/status has no VmHWM")
	}
	var kib float64
	_, err = fmt.Sscan(rest, &kib)
	return kib / 1024, err
}
