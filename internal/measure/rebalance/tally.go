package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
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

// lostAfter is how long a record may be missing before it counts as lost.
const lostAfter = 10 * time.Second

// stamp returns a copy of value that starts with a sequence number and the
// time. A record's own timestamp has only milliseconds.
func stamp(value []byte, sequence uint64) []byte {
	value = slices.Clone(value)
	binary.BigEndian.PutUint64(value, sequence)
	binary.BigEndian.PutUint64(value[8:], uint64(time.Now().UnixNano()))
	return value
}

// A latency holds percentiles of the time from the producer to the handler.
type latency struct {
	P50 time.Duration
	P99 time.Duration
}

// arrivals holds the latency of each stamped record. It is safe for concurrent
// use, without a lock that would burden only the parallel readers.
type arrivals struct {
	latencies  []atomic.Int64 // by sequence number; 0 until the record arrives
	started    []atomic.Bool  // by partition
	arrived    atomic.Int64
	unexpected atomic.Int64 // records that repeat or have no valid stamp
}

func newArrivals(l load) *arrivals {
	return &arrivals{
		latencies: make([]atomic.Int64, l.Rate*int(loadPatience.Seconds())),
		started:   make([]atomic.Bool, l.Partitions),
	}
}

func (a *arrivals) add(partition int32, value []byte) {
	sequence := binary.BigEndian.Uint64(value)
	produced := int64(binary.BigEndian.Uint64(value[8:]))
	took := max(1, time.Now().UnixNano()-produced)
	if sequence >= uint64(len(a.latencies)) || !a.latencies[sequence].CompareAndSwap(0, took) {
		a.unexpected.Add(1)
	}
	if !a.started[partition].Load() {
		a.started[partition].Store(true)
	}
	a.arrived.Add(1)
}

// A reader has fallen behind if it passes either limit.
const (
	minRateShare = 0.95
	maxP99       = time.Second
)

// measure returns the process's usage in one window. It fails if the reader
// falls behind, or loses or repeats a record.
func (a *arrivals) measure(l load) (usage, error) {
	a.awaitPartitions()
	time.Sleep(l.WarmUp)
	first := a.next()
	cpu, err := processorTime()
	if err != nil {
		return usage{}, err
	}

	began := time.Now()
	before := a.arrived.Load()
	time.Sleep(l.Window)
	// A stall can leave the window empty, so extend it until a record arrives.
	// The caller gives up after loadPatience.
	for a.arrived.Load() == before {
		time.Sleep(10 * time.Millisecond)
	}
	u := usage{Took: time.Since(began), Records: a.arrived.Load() - before}
	u.CPU, err = processorTime()
	if err != nil {
		return usage{}, err
	}
	u.CPU -= cpu

	u.Latency, err = a.since(first)
	if err != nil {
		return usage{}, err
	}
	least := minRateShare * float64(l.Rate)
	// The short window of -quick says nothing about speed.
	if l.Window > time.Second && (u.rate() < least || u.Latency.P99 > maxP99) {
		return usage{}, fmt.Errorf("fell behind: %.0f records/s with a p99 of %v, want at least %.0f and at most %v",
			u.rate(), u.Latency.P99, least, maxP99)
	}
	return u, nil
}

// awaitPartitions waits for a record from every partition. Until then, a reader
// that starts at the end of the log may rightly skip records.
func (a *arrivals) awaitPartitions() {
	for p := range a.started {
		for !a.started[p].Load() {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// next returns the sequence number after the highest that has arrived.
func (a *arrivals) next() int {
	n := len(a.latencies)
	for n > 0 && a.latencies[n-1].Load() == 0 {
		n--
	}
	return n
}

// since returns the latency of the records from first to the newest. It waits
// for those in flight, and fails if a record is lost or repeated.
func (a *arrivals) since(first int) (latency, error) {
	list := make([]time.Duration, max(1, a.next()-first))
	deadline := time.Now().Add(lostAfter)
	for i := range list {
		took := &a.latencies[first+i]
		for took.Load() == 0 {
			if time.Now().After(deadline) {
				return latency{}, fmt.Errorf("record %d is lost: still missing after %v", first+i, lostAfter)
			}
			time.Sleep(10 * time.Millisecond)
		}
		list[i] = time.Duration(took.Load())
	}
	if n := a.unexpected.Load(); n > 0 {
		return latency{}, fmt.Errorf("%d records were repeated or had no valid stamp", n)
	}
	slices.Sort(list)
	return latency{P50: list[len(list)/2], P99: list[len(list)*99/100]}, nil
}
