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
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// faultLasts is the duration of a fault. It exceeds StalledAfter, so that
	// the consumer detects a stalled partition.
	faultLasts = 40 * time.Second
	// mostPerSecond limits the average rate of dials, and of each request type,
	// during a fault. A retry loop without a backoff reaches 300 per second
	// before the proxy slows it down.
	mostPerSecond = 25
)

// An outcome is the consumer's required behaviour during a fault. Unless the
// outcome is fatal, Run must continue without a busy loop, and a stalled
// partition must fail the readiness check. After the fault, all records must be
// handled and committed.
type outcome int

const (
	recovers outcome = iota // any partition may stall
	isolated                // only the faulty partition may stall, and errors must name it
	flows                   // no partition stalls
	fatal                   // Run returns the error that the test case expects
)

// A table holds the test cases for one request type.
type table struct {
	key     kmsg.Key
	cluster []kfake.Opt
	prepare func(*stage) // runs before the consumer starts
	// These flags select whether each fault is tested at startup, in a running
	// member, or both.
	atStart, running bool
	trigger          func(*stage) // makes a running member send the request
	// bootstrap is true if Run cannot start without a response to this request.
	// At startup, faults that affect the whole request are then kept short.
	bootstrap bool
	// grouped is true if the request goes to the group coordinator. A fault
	// then stalls all partitions at startup, but none in a running member.
	grouped bool
	rows    []row
}

// A row is a test case. It groups faults that cause the same reaction within
// each client: this consumer, the Java client and franz-go.
type row struct {
	faults      []fault
	java, franz string // how the Java client and franz-go react
	want        outcome
	err         error  // for a fatal outcome, the error that Run's result must wrap
	says        string // for a fatal outcome, text that Run's error must contain
	times       int64  // how many requests the fault affects; 0 means no limit
	repeats     bool   // records may be handled again
	resets      bool   // the consumer may report that the log has changed
	rejoins     bool   // the member rejoins and is reassigned its partitions every second
	alternates  bool   // every other request succeeds, so the backoff does not grow
	wholeTopic  bool   // the fault affects the victim partition's whole topic
	onlyAtStart bool
	onlyRunning bool
	prepare     func(*stage) // overrides table.prepare
	check       func(*stage) // runs just before the fault ends
}

// A fault is normally injected by the proxy. If the broker's state must match
// the response, the fake cluster injects the fault instead.
type fault struct {
	name   string
	edit   func(*stage, *exchange)
	broker *kfake.Fault
}

// errUnassigned is a code that a future broker may send.
var errUnassigned = &kerr.Error{Message: "UNASSIGNED_CODE", Code: 999}

// odd returns a fault that changes the broker's response.
func odd[R kmsg.Response](name string, change func(*stage, R)) fault {
	return fault{name: name, edit: func(s *stage, x *exchange) { change(s, x.Forward().(R)) }}
}

// withCodes returns one fault per error code. The set function writes the code
// into the response.
func withCodes[R kmsg.Response](where string, set func(*stage, R, int16), codes ...*kerr.Error) []fault {
	var list []fault
	for _, code := range codes {
		list = append(list, odd(where+" "+code.Message, func(s *stage, r R) { set(s, r, code.Code) }))
	}
	return list
}

// refusals returns one fault per error code. The proxy does not forward the
// request, and responds with only that top-level error code.
func refusals(codes ...*kerr.Error) []fault {
	var list []fault
	for _, code := range codes {
		list = append(list, fault{name: code.Message, edit: func(_ *stage, x *exchange) {
			x.Response = x.Request.ResponseKind()
			reflect.ValueOf(x.Response).Elem().FieldByName("ErrorCode").SetInt(int64(code.Code))
		}})
	}
	return list
}

// victimCodes returns one fault per error code. The cluster returns the code
// for the [victim] partition, and serves the other partitions normally.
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

// connectionRows returns test cases for connection faults, which apply to every
// request type.
func connectionRows(key kmsg.Key) []row {
	garbled := func(name string, change func([]byte) []byte) fault {
		return fault{name: name, edit: func(_ *stage, x *exchange) {
			// Sarama holds a mutex while it waits for the rest of a garbled
			// response, which stops virtual time. For Sarama's own connections,
			// close the connection instead.
			if r, ok := x.Request.(*kmsg.ApiVersionsRequest); ok && r.ClientSoftwareName != "assignkit" {
				x.Close()
			}
			x.Frame = change
		}}
	}
	oversized := row{
		faults: one(garbled("size of 2 GiB", func(b []byte) []byte { copy(b, "\x7f\xff\xff\xff"); return b })),
		java:   "runs out of memory or waits", franz: "fails the request",
	}
	if key == kmsg.Fetch { // the consumer attributes repeated oversized responses to an oversized batch
		oversized.want, oversized.err = fatal, consumer.ErrBatchTooLarge
	}
	// If JoinGroup or SyncGroup gets no response for a whole rebalance, the
	// coordinator removes the member. Records may then be repeated.
	blocks := key == kmsg.JoinGroup || key == kmsg.SyncGroup
	return []row{{
		faults: []fault{
			{name: "closed before the request", edit: func(_ *stage, x *exchange) { x.Close() }},
			{name: "closed before the response", edit: func(_ *stage, x *exchange) { x.Forward(); x.Close() }},
		},
		java: "reconnects after a backoff", franz: "the same",
	}, {
		faults: []fault{
			{name: "no response", edit: func(_ *stage, x *exchange) { <-x.Closed() }},
			garbled("half a response", func(b []byte) []byte { return b[:len(b)/2] }),
		},
		java: "reconnects after request.timeout.ms", franz: "reconnects after its read timeout", repeats: blocks,
	}, {
		faults: one(fault{name: "late", edit: func(_ *stage, x *exchange) { x.Forward(); x.Wait(4 * time.Second) }}),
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
			garbled("body cut off", func(b []byte) []byte { return faultnet.Sized(b[:8+(len(b)-8)/2]) }),
			garbled("negative size", func(b []byte) []byte { b[0] = 0xff; return b }),
		},
		java: "throws or disconnects", franz: "fails the request",
	}, oversized}
}

// run runs the table's test cases and the common cases from connectionRows.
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
		tune.Sample(t)
		t.Parallel()
		virtually(t, f)
	})
}

// virtually runs f on virtual time.
func virtually(t *testing.T, f func(*testing.T)) {
	tune.Bubble(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // let timers and slow dials end inside the synctest bubble
		f(t)
	})
}

// inject starts a fault. The function that it returns ends the fault, and
// returns the number of requests that were hit.
func (s *stage) inject(key kmsg.Key, f fault, times int64) (remove func() int64) {
	if f.broker != nil {
		b := *f.broker
		b.Keys, b.Count = []kmsg.Key{key}, -1
		if times > 0 {
			b.Count = int(times)
		}
		h := embeddedtest.Inject(s.T, s.cluster, b)
		return func() int64 { h.Remove(); return int64(h.Hits()) }
	}
	var hits atomic.Int64
	s.SetEdit(func(x *exchange) {
		if x.Request.Key() != key.Int16() {
			return
		}
		n := hits.Add(1)
		if times == 0 || n <= times {
			f.edit(s, x)
		}
	})
	return func() int64 { s.SetEdit(nil); return hits.Load() }
}

func (tb table) play(t *testing.T, r row, f fault, atStart bool) {
	defer func() {
		if t.Failed() {
			t.Logf("Java: %s; franz-go: %s", r.java, r.franz)
		}
	}()
	s := newStage(t, tb.cluster...)
	s.config.SessionTimeout = 2 * time.Minute // the session must not expire during a fault
	if tb.key != kmsg.Fetch {
		s.config.Sarama.Consumer.MaxWaitTime = 3 * time.Second // send fewer empty fetches, to keep the test fast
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
	early := s.end // a partition that does not get past this offset counts as stalled
	s.produceFor(lasts)
	if r.want == fatal {
		s.checkFatal(r)
		return
	}
	if s.Ended() {
		t.Fatalf("Run returned: %v", s.Result())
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
	s.await(s.settled) // the consumer must recover even if no new records arrive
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
	case !s.Ended():
		s.T.Errorf("Run goes on; Ready: %v", s.Ready())
	case s.Result() == nil, r.err != nil && !errors.Is(s.Result(), r.err),
		!strings.Contains(s.Result().Error(), r.says):
		s.T.Errorf("Run returned %v; want %v, with the text %q", s.Result(), r.err, r.says)
	case s.Ready() == nil:
		s.T.Error("ready after Run has returned")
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
			s.T.Errorf("%s is held up at offset %d of %d; Ready: %v", name(p), at, s.end, ready)
		case at > early+1: // slow, but not stalled
		case slices.Contains(events[consumer.TopicMissing](s), consumer.TopicMissing{Topic: p.Topic}):
		case ready == nil:
			s.T.Errorf("ready, although %s has stalled at offset %d of %d", name(p), at, s.end)
		// The errors name only the topic, because the consumer does not know
		// its partitions.
		case strings.Contains(ready.Error(), "topic "+p.Topic) && s.named(wholeTopic):
		case r.want == isolated && (!strings.Contains(ready.Error(), name(p)) || !s.named(p)):
			s.T.Errorf("%s has stalled and is not named; ReadTrouble: %v; Ready: %v",
				name(p), events[consumer.ReadTrouble](s), ready)
		}
	}
}

// named reports whether the consumer has sent a ReadTrouble error or a
// FetchRestarted event for p.
func (s *stage) named(p strategy.TopicPartition) bool {
	return slices.ContainsFunc(events[consumer.ReadTrouble](s), func(e consumer.ReadTrouble) bool {
		return e.Partition == p && e.Err != nil
	}) || slices.ContainsFunc(events[consumer.FetchRestarted](s), func(e consumer.FetchRestarted) bool {
		return e.Partition == p
	})
}

// checkRates checks that no request or dial was retried in a busy loop.
func (s *stage) checkRates(since time.Time, rejoins, alternates bool) {
	counts := map[string]int{"dial": len(s.Dialled(since))}
	for _, r := range s.Sent(since) {
		if m, ok := r.Request.(*kmsg.MetadataRequest); ok && m.Topics != nil && len(m.Topics) == 0 {
			counts["the check of the cluster id"]++ // one for each dial
			continue
		}
		counts[kmsg.NameForKey(r.Key())]++
	}
	seconds := time.Since(since).Seconds()
	for what, n := range counts {
		most := float64(mostPerSecond)
		if rejoins && what == kmsg.Fetch.Name() {
			most += 2 * 50 // newly assigned partitions get short polls until they join each broker's fetch session
		}
		if what == kmsg.FindCoordinator.Name() && seconds >= faultLasts.Seconds() {
			most = 8 // a backoff that never grows would cause 10 requests a second
		}
		if alternates && what == kmsg.Fetch.Name() {
			most *= 2 // two requests per backoff
		}
		if float64(n) > most*seconds {
			s.T.Errorf("%s spins: %d times in %.0f s", what, n, seconds)
		}
	}
}

// checkNoReset checks that the consumer did not mistake a fault for an
// out-of-range offset, a log truncation or a recreated topic.
func (s *stage) checkNoReset() {
	for _, e := range events[consumer.Event](s) {
		switch e.(type) {
		case consumer.OffsetOutOfRange, consumer.LogTruncated, consumer.TopicRecreated:
			s.T.Errorf("the log is intact, but there was a %T: %+v", e, e)
		}
	}
}
