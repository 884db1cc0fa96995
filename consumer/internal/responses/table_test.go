package responses

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// faultLasts is longer than StalledAfter, so a silent partition is noticed.
	faultLasts = 40 * time.Second
	// mostPerSecond bounds dials, and requests of each kind, on average during
	// a fault. A loop without a backoff makes 300 before the proxy brakes.
	mostPerSecond = 25
)

// An outcome is what the consumer must do while a fault lasts. With all but the
// last, Run goes on, nothing spins, and a member with a stalled partition is
// not ready. Afterwards all records are handled and committed.
type outcome int

const (
	recovers outcome = iota // any partition may stall
	isolated                // only the victim may stall, and then it is named
	flows                   // no partition stalls
	fatal                   // Run returns the row's error
)

// A table holds the rows of one request.
type table struct {
	key     kmsg.Key
	cluster []kfake.Opt
	prepare func(*stage) // before the consumer starts
	// These select when each row's fault begins: before Run, in a running
	// member, or both.
	atStart, running bool
	trigger          func(*stage) // makes a running member send the request
	// bootstrap says that Run cannot begin without a response. Faults of whole
	// requests are then brief at the start.
	bootstrap bool
	// grouped says that the request goes to the coordinator. Its faults stall
	// everything at the start, and nothing in a running member.
	grouped bool
	rows    []row
}

// A row holds faults that all three clients treat alike.
type row struct {
	faults      []fault
	java, franz string // what the other clients do
	want        outcome
	err         error  // with fatal: what Run's error wraps
	says        string // with fatal: what its text contains
	times       int64  // number of requests that are hit; 0 is all while the fault lasts
	repeats     bool   // records may be handled again
	resets      bool   // the consumer may report that the log has changed
	rejoins     bool   // the member is assigned its partitions anew every second
	alternates  bool   // every other request succeeds, so the backoff does not grow
	wholeTopic  bool   // all partitions of the victim's topic are victims
	onlyAtStart bool
	onlyRunning bool
	prepare     func(*stage) // in place of the table's
	check       func(*stage) // at the end of the fault
}

// A fault is injected by the proxy or, where the broker's state has to agree
// with the response, by the cluster.
type fault struct {
	name   string
	edit   func(*stage, *exchange)
	broker *kfake.Fault
}

// errUnassigned is a code that a future broker may send.
var errUnassigned = &kerr.Error{Message: "UNASSIGNED_CODE", Code: 999}

// odd returns a fault that changes the broker's response.
func odd[R kmsg.Response](name string, change func(*stage, R)) fault {
	return fault{name: name, edit: func(s *stage, x *exchange) { change(s, x.forward().(R)) }}
}

// withCodes returns a fault for each code, which set puts into the response.
func withCodes[R kmsg.Response](where string, set func(*stage, R, int16), codes ...*kerr.Error) []fault {
	var list []fault
	for _, code := range codes {
		list = append(list, odd(where+" "+code.Message, func(s *stage, r R) { set(s, r, code.Code) }))
	}
	return list
}

// refusals returns a fault for each code. The request does not reach the
// broker, and the response has nothing but the code at its top level.
func refusals(codes ...*kerr.Error) []fault {
	var list []fault
	for _, code := range codes {
		list = append(list, fault{name: code.Message, edit: func(_ *stage, x *exchange) {
			x.response = x.request.ResponseKind()
			reflect.ValueOf(x.response).Elem().FieldByName("ErrorCode").SetInt(int64(code.Code))
		}})
	}
	return list
}

// victimCodes returns a fault for each code, with which the cluster rejects the
// victim and serves the other partitions.
func victimCodes(codes ...*kerr.Error) []fault {
	var list []fault
	for _, code := range codes {
		list = append(list, fault{name: "partition " + code.Message, broker: &kfake.Fault{
			Topic: victim.Topic, Partitions: []int32{victim.Partition}, Err: code,
		}})
	}
	return list
}

func one(f fault) []fault { return []fault{f} }

// connectionRows returns the faults that can meet any request.
func connectionRows(key kmsg.Key) []row {
	garbled := func(name string, change func([]byte) []byte) fault {
		return fault{name: name, edit: func(_ *stage, x *exchange) {
			// Sarama holds a mutex while it waits for the rest of such a
			// response, which stops the virtual clock. Its connections are
			// closed instead.
			if r, ok := x.request.(*kmsg.ApiVersionsRequest); ok && r.ClientSoftwareName != "assignkit" {
				x.link.close()
			}
			x.frame = change
		}}
	}
	oversized := row{
		faults: one(garbled("size of 2 GiB", func(b []byte) []byte { copy(b, "\x7f\xff\xff\xff"); return b })),
		java:   "runs out of memory or waits", franz: "fails the request",
	}
	if key == kmsg.Fetch { // only a batch can make every response so large
		oversized.want, oversized.err = fatal, consumer.ErrBatchTooLarge
	}
	// A member that waits in vain for a whole rebalance is removed meanwhile.
	blocks := key == kmsg.JoinGroup || key == kmsg.SyncGroup
	return []row{{
		faults: []fault{
			{name: "closed before the request", edit: func(_ *stage, x *exchange) { x.link.close() }},
			{name: "closed before the response", edit: func(_ *stage, x *exchange) { x.forward(); x.link.close() }},
		},
		java: "reconnects after a backoff", franz: "the same",
	}, {
		faults: []fault{
			{name: "no response", edit: func(_ *stage, x *exchange) { <-x.link.done }},
			garbled("half a response", func(b []byte) []byte { return b[:len(b)/2] }),
		},
		java: "reconnects after request.timeout.ms", franz: "reconnects after its read timeout", repeats: blocks,
	}, {
		faults: one(fault{name: "late", edit: func(_ *stage, x *exchange) { x.forward(); x.wait(4 * time.Second) }}),
		java:   "waits", franz: "waits",
	}, {
		faults: []fault{
			garbled("wrong correlation id", func(b []byte) []byte { b[4] ^= 0x40; return b }),
		},
		java: "throws", franz: "closes the connection",
	}, {
		alternates: true,
		faults: []fault{
			garbled("response sent twice", func(b []byte) []byte { return slices.Concat(b, b) }),
		},
		java: "throws", franz: "closes the connection",
	}, {
		faults: []fault{
			garbled("body cut off", func(b []byte) []byte { return sized(b[:8+(len(b)-8)/2]) }),
			garbled("negative size", func(b []byte) []byte { b[0] = 0xff; return b }),
		},
		java: "throws or disconnects", franz: "fails the request",
	}, oversized}
}

// run runs all rows, and those of connectionRows.
func (tb table) run(t *testing.T) {
	for _, r := range slices.Concat(tb.rows, connectionRows(tb.key)) {
		for _, f := range r.faults {
			if r.times > 0 {
				f.name += fmt.Sprintf(" x%d", r.times)
			}
			if tb.atStart && !r.onlyRunning {
				bubble(t, f.name+"/at start", func(t *testing.T) { tb.play(t, r, f, true) })
			}
			if tb.running && !r.onlyAtStart {
				bubble(t, f.name+"/running", func(t *testing.T) { tb.play(t, r, f, false) })
			}
		}
	}
}

// bubble runs a subtest on virtual time.
func bubble(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		virtually(t, f)
	})
}

// virtually runs f on virtual time.
func virtually(t *testing.T, f func(*testing.T)) {
	tune.Bubble(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // timers and slow dials must end inside the bubble
		f(t)
	})
}

// inject starts a fault. The function that it returns ends the fault, and
// returns the number of requests that were hit.
func (s *stage) inject(key kmsg.Key, f fault, times int64) (remove func() int64) {
	if f.broker != nil {
		b := *f.broker
		if b.Keys, b.Count = []kmsg.Key{key}, -1; times > 0 {
			b.Count = int(times)
		}
		h := s.cluster.Fault(b)
		return func() int64 { h.Remove(); return int64(h.Hits()) }
	}
	var hits atomic.Int64
	s.setEdit(func(x *exchange) {
		if x.request.Key() != key.Int16() {
			return
		}
		if n := hits.Add(1); times == 0 || n <= times {
			f.edit(s, x)
		}
	})
	return func() int64 { s.setEdit(nil); return hits.Load() }
}

func (tb table) play(t *testing.T, r row, f fault, atStart bool) {
	defer func() {
		if t.Failed() {
			t.Logf("Java: %s; franz-go: %s", r.java, r.franz)
		}
	}()
	s := newStage(t, tb.cluster...)
	s.config.SessionTimeout = 2 * time.Minute // outlasts a fault
	if tb.key != kmsg.Fetch {
		s.config.Sarama.Consumer.MaxWaitTime = 3 * time.Second // empty fetches would be most of the work
	}
	if r.prepare != nil {
		r.prepare(s)
	} else if tb.prepare != nil {
		tb.prepare(s)
	}
	if !atStart {
		s.start()
		s.await(s.settled)
	}
	began, lasts := time.Now(), faultLasts
	remove := s.inject(tb.key, f, r.times)
	if atStart {
		s.start()
	} else if tb.trigger != nil {
		tb.trigger(s)
	}
	if atStart && tb.bootstrap && r.want == recovers {
		lasts = 2 * time.Second
	}
	if tb.grouped && !atStart && r.want == recovers && !r.repeats {
		r.want = flows
	}
	early := s.end // the records that a partition must have passed, if it is not stalled
	s.produceFor(lasts)
	if r.want == fatal {
		s.checkFatal(r)
		return
	}
	if !s.running() {
		t.Fatalf("Run returned: %v", s.result)
	}
	if lasts == faultLasts {
		s.checkProgress(r, early)
	}
	s.checkRates(began, r.rejoins, r.alternates)
	if r.check != nil {
		r.check(s)
	}
	if remove() == 0 {
		t.Fatal("the fault hit no request")
	}
	s.await(s.settled) // without the help of new records
	s.produce()
	s.await(s.settled)
	s.checkRecords(r.repeats)
	if !r.resets {
		s.checkNoReset()
	}
	if err := s.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
}

func (s *stage) checkFatal(r row) {
	switch {
	case s.running():
		s.t.Errorf("Run goes on; Ready: %v", s.Ready())
	case s.result == nil, r.err != nil && !errors.Is(s.result, r.err), !strings.Contains(s.result.Error(), r.says):
		s.t.Errorf("Run returned %v; want %v, with the text %q", s.result, r.err, r.says)
	case s.Ready() == nil:
		s.t.Error("ready after Run has returned")
	}
}

// checkProgress checks which partitions are behind at the end of a fault, and
// that stalled ones are reported.
func (s *stage) checkProgress(r row, early int64) {
	ready := s.Ready()
	for _, p := range partitions {
		at := s.position(p)
		wholeTopic := strategy.TopicPartition{Topic: p.Topic, Partition: -1}
		hit := p == victim || r.wholeTopic && p.Topic == victim.Topic
		switch {
		case at >= s.end-1:
		case r.want == flows, r.want == isolated && !hit:
			s.t.Errorf("%s is held up at offset %d of %d; Ready: %v", name(p), at, s.end, ready)
		case at > early+1: // slow, but not stalled
		case slices.Contains(events[consumer.TopicMissing](s), consumer.TopicMissing{Topic: p.Topic}):
		case ready == nil:
			s.t.Errorf("ready, although %s has stalled at offset %d of %d", name(p), at, s.end)
		case strings.Contains(ready.Error(), "topic "+p.Topic) && s.named(wholeTopic): // its partitions are unknown
		case r.want == isolated && (!strings.Contains(ready.Error(), name(p)) || !s.named(p)):
			s.t.Errorf("%s has stalled and is not named; ReadTrouble: %v; Ready: %v",
				name(p), events[consumer.ReadTrouble](s), ready)
		}
	}
}

// named reports whether an event has said that a partition is not read.
func (s *stage) named(p strategy.TopicPartition) bool {
	return slices.ContainsFunc(events[consumer.ReadTrouble](s), func(e consumer.ReadTrouble) bool {
		return e.Partition == p && e.Err != nil
	}) || slices.ContainsFunc(events[consumer.FetchRestarted](s), func(e consumer.FetchRestarted) bool {
		return e.Partition == p
	})
}

// checkRates checks that no request or dial was retried in a busy loop.
func (s *stage) checkRates(since time.Time, rejoins, alternates bool) {
	counts := map[string]int{"dial": len(s.dialled(since))}
	for _, r := range s.sent(since) {
		counts[kmsg.NameForKey(r.Key())]++
	}
	seconds := time.Since(since).Seconds()
	for what, n := range counts {
		most := float64(mostPerSecond)
		if rejoins && what == kmsg.Fetch.Name() {
			most += 2 * 50 // each broker is polled for new partitions until they are in its session
		}
		if what == kmsg.FindCoordinator.Name() && seconds >= faultLasts.Seconds() {
			most = 8 // a backoff that never grows makes 10
		}
		if alternates && what == kmsg.Fetch.Name() {
			most *= 2 // two requests per backoff
		}
		if float64(n) > most*seconds {
			s.t.Errorf("%s spins: %d times in %.0f s", what, n, seconds)
		}
	}
}

// checkNoReset checks that no fault was taken for a damaged log.
func (s *stage) checkNoReset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		switch e.(type) {
		case consumer.OffsetOutOfRange, consumer.LogTruncated, consumer.TopicRecreated:
			s.t.Errorf("the log is intact, but there was a %T: %+v", e, e)
		}
	}
}
