package delivery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/reusetest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// reuseRecords is enough records to use each buffer several times.
const reuseRecords = 400

var otherPartition = strategy.TopicPartition{Topic: "other"}

// A reuseRig has the empty topics "orders" and "other", with one partition
// each, and the configuration of a member that reuses messages.
type reuseRig struct {
	*reusetest.Producer
	t        *testing.T
	cluster  *embedded.Cluster
	delivery reusetest.Delivery
	cfg      consumer.Config
}

func newReuseRig(t *testing.T, delivery reusetest.Delivery, codec reusetest.Codec) *reuseRig {
	t.Helper()
	cluster := embeddedtest.Start(t, embedded.Options{Brokers: 1},
		embedded.Topic{Name: "orders", Partitions: 1}, embedded.Topic{Name: "other", Partitions: 1})
	return &reuseRig{
		Producer: reusetest.NewProducer(t, cluster.Addrs(), codec), t: t, cluster: cluster, delivery: delivery,
		cfg: delivery.Config(config(cluster.Addrs(), "g", "orders", "other")),
	}
}

// forEachReuse runs a test for each delivery. Uncompressed records lie in the
// fetch's buffer, and compressed ones in a buffer of their batch.
func forEachReuse(t *testing.T, test func(*testing.T, *reuseRig)) {
	for _, delivery := range reusetest.Deliveries {
		for _, codec := range []reusetest.Codec{reusetest.None, reusetest.Snappy} {
			embeddedtest.RunVirtual(t, delivery.Name+","+codec.Name, func(t *testing.T) {
				test(t, newReuseRig(t, delivery, codec))
			})
		}
	}
}

// run runs a member whose handler checks its messages before and after h.
func (r *reuseRig) run(m *member, h reusetest.Handler) {
	r.delivery.Start(m.Member, m.Consumer, reusetest.Checked(m.Member, h))
}

func (r *reuseRig) start(h reusetest.Handler) *member {
	m := newMember(r.t, "a", r.cfg)
	r.run(m, h)
	return m
}

// readElsewhere lets another group read orders, as consumers share the memory
// of their copies.
func (r *reuseRig) readElsewhere() {
	cfg := r.delivery.Config(config(r.cluster.Addrs(), "elsewhere", "orders"))
	other := newMember(r.t, "elsewhere", cfg)
	r.run(other, nil)
	other.WaitRecords(reuseRecords)
	other.Closes()
}

func TestReusedMessagesArriveIntactAndInOrder(t *testing.T) {
	for _, delivery := range reusetest.Deliveries {
		for _, codec := range reusetest.Codecs {
			embeddedtest.RunVirtual(t, delivery.Name+","+codec.Name, func(t *testing.T) {
				tune.Sample(t)
				r := newReuseRig(t, delivery, codec)
				r.Write(at(0), 0, reuseRecords)
				r.Write(otherPartition, 0, reuseRecords)

				// The pause lets fetches arrive while a handler has its
				// messages.
				m := r.start(func(context.Context, []*consumer.Message) error {
					time.Sleep(time.Millisecond)
					return nil
				})

				apitest.OnceEach(t, 2*reuseRecords, m)
				apitest.InOrder(t, m.Handled())
			})
		}
	}
}

func TestAPausedPartitionHoldsNoFinishedBuffer(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := newReuseRig(t, reusetest.Delivery{}, reusetest.Zstd)
		r.Write(at(0), 0, 10)
		m := newMember(t, "a", r.cfg)
		accept := reusetest.Checked(m.Member, nil)
		var memory weak.Pointer[byte]

		r.delivery.Start(m.Member, m.Consumer, func(ctx context.Context, messages []*consumer.Message) error {
			if last := reusetest.Find(messages, 9); last != nil {
				memory = weak.Make(&last.Value[0])
				m.PauseAll()
			}
			return accept(ctx, messages)
		})
		m.WaitRecords(10)
		synctest.Wait()
		runtime.GC()

		if memory.Value() != nil {
			t.Error("the last record's buffer has survived a collection, want it freed")
		}
	})
}

func TestReuseMessagesUsesMemoryAgain(t *testing.T) {
	// A collection would empty the pools.
	percent := debug.SetGCPercent(-1)
	t.Cleanup(func() { debug.SetGCPercent(percent) })

	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		tune.Sample(t)
		const records = 10 * reuseRecords
		r.Write(at(0), 0, records)

		// The map keeps all memory alive, so the allocator cannot hand out an
		// address twice.
		const pageSize = 4 << 10
		pages := map[uintptr][]byte{}
		read := 0
		m := r.start(func(_ context.Context, list []*consumer.Message) error {
			for _, m := range list {
				page := reflect.ValueOf(m.Value).Pointer() / pageSize
				pages[page] = m.Value
				read += len(m.Value)
			}
			return nil
		})
		m.WaitRecords(records)
		m.Closes()

		if used := len(pages) * pageSize; used > read/2 {
			t.Errorf("%d bytes of values lay in %d bytes of memory, want at most half", read, used)
		}
	})
}

func TestAHandlerThatOutlivesItsPartitionKeepsItsMessages(t *testing.T) {
	lost := func(m *member) {
		m.Wait("the loss of other-0", func() bool { return m.Held["other-0"] == 0 })
	}
	for _, c := range []struct {
		name string
		end  func(*testing.T, *reuseRig, *member)
	}{
		{name: "RevokeTimeout", end: func(t *testing.T, _ *reuseRig, m *member) {
			if err := m.Subscribe([]string{"orders"}, consumer.Pattern{}); err != nil {
				t.Fatal(err)
			}
			lost(m)
		}},
		{name: "loss", end: func(t *testing.T, r *reuseRig, m *member) {
			if err := embeddedtest.Admin(t, r.cluster).DeleteTopic("other"); err != nil {
				t.Fatal(err)
			}
			lost(m)
		}},
		{name: "Seek", end: func(t *testing.T, _ *reuseRig, m *member) {
			if err := m.Seek(otherPartition, callbacks.Start{From: callbacks.FromLatest}); err != nil {
				t.Fatal(err)
			}
		}},
		{name: "Close", end: func(_ *testing.T, _ *reuseRig, m *member) {
			_ = m.Close() // it fails because of the handler
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			forEachReuse(t, func(t *testing.T, r *reuseRig) {
				r.cfg.RevokeTimeout = time.Second
				r.cfg.CloseTimeout = 3 * time.Second
				r.Write(otherPartition, 0, 200)
				m := newMember(t, "a", r.cfg)
				hold := reusetest.NewHold(m.Member)
				r.run(m, func(_ context.Context, messages []*consumer.Message) error {
					if messages[0].Topic == "other" && reusetest.Find(messages, 100) != nil {
						hold.Enter(messages)
					}
					return nil
				})
				hold.Await()

				c.end(t, r, m)
				r.Write(at(0), 0, reuseRecords)
				if c.name != "Close" {
					last := fmt.Sprint("orders-0@", reuseRecords-1)
					m.Wait(last, func() bool { return slices.Contains(m.Records, last) })
				}
				r.readElsewhere()

				hold.Release()
			})
		})
	}
}

// A referringError refers to its message, and to that message's bytes.
type referringError struct {
	message *consumer.Message
	value   []byte
	at      strategy.TopicPartition
	offset  int64
}

func referTo(m *consumer.Message) *referringError {
	return &referringError{message: m, value: m.Value, at: m.At(), offset: m.Offset}
}

func (e *referringError) Error() string { return fmt.Sprintf("cannot parse %q", e.value) }

func wantIntactReference(t *testing.T, err error) {
	t.Helper()
	if panicked, ok := errors.AsType[*strategy.PanicError](err); ok {
		err, _ = panicked.Value.(error)
	}
	e, ok := errors.AsType[*referringError](err)
	if !ok {
		t.Fatalf("error = %v, want the handler's", err)
	}

	if err := reusetest.Check(e.message, e.at, e.offset); err != nil {
		t.Errorf("the error's message: %v, want it intact", err)
	}
	if want := reusetest.Record(e.at, e.offset).Value; !bytes.Equal(e.value, want) {
		t.Errorf("the error's value = %.60q, want %.60q", e.value, want)
	}
}

// failingAt returns a handler that fails for some offsets, with a
// [referringError].
func failingAt(fail func(error) error, offsets ...int64) reusetest.Handler {
	return func(_ context.Context, messages []*consumer.Message) error {
		for _, offset := range offsets {
			if m := reusetest.Find(messages, offset); m != nil {
				return fail(referTo(m))
			}
		}
		return nil
	}
}

var waysToFail = []struct {
	name string
	fail func(error) error
}{
	{name: "error", fail: func(err error) error { return err }},
	{name: "panic", fail: func(err error) error { panic(err) }},
}

func TestAnErrorInAnEventKeepsItsReusedMessage(t *testing.T) {
	for _, way := range waysToFail {
		t.Run(way.name, func(t *testing.T) {
			forEachReuse(t, func(t *testing.T, r *reuseRig) {
				bad := []int64{0, 30, 31, 75, 120}
				r.cfg.Failure = consumer.FailurePolicy{Retries: 1, Backoff: time.Millisecond, Then: consumer.ThenSkip}
				r.Write(at(0), 0, reuseRecords)

				m := r.start(failingAt(way.fail, bad...))
				m.WaitRecords(reuseRecords - len(bad))
				r.Write(at(0), reuseRecords, 2*reuseRecords)
				m.WaitRecords(2*reuseRecords - len(bad))
				m.Closes()

				events := membertest.EventsOf[consumer.HandlerFailed](m.Member)
				if len(events) < 2*len(bad) {
					t.Errorf("%d failures were reported, want at least %d", len(events), 2*len(bad))
				}
				for _, event := range events {
					wantIntactReference(t, event.Err)
				}
			})
		})
	}
}

func TestTheErrorOfRunKeepsItsReusedMessage(t *testing.T) {
	for _, way := range waysToFail {
		t.Run(way.name, func(t *testing.T) {
			forEachReuse(t, func(t *testing.T, r *reuseRig) {
				r.Write(at(0), 0, reuseRecords)

				err := r.start(failingAt(way.fail, 120)).Result()
				r.readElsewhere()

				wantIntactReference(t, err)
			})
		})
	}
}

// An uncompressed record lies in its fetch's buffer, whose compressed batches
// may be decoded only after the record has failed.
func TestAnErrorKeepsItsMessageInAFetchOfMixedCodecs(t *testing.T) {
	for _, delivery := range reusetest.Deliveries {
		embeddedtest.RunVirtual(t, delivery.Name, func(t *testing.T) {
			r := newReuseRig(t, delivery, reusetest.None)
			r.cfg.Failure.Then = consumer.ThenSkip
			r.cfg.Buffer = 32 << 10 // decodes one compressed batch at a time
			compressing := reusetest.NewProducer(t, r.cluster.Addrs(), reusetest.Snappy)
			var bad []int64
			for first := int64(0); first < reuseRecords; first += 10 {
				r.Write(at(0), first, first+1)
				compressing.Write(at(0), first+1, first+10)
				if first < reuseRecords/4 {
					bad = append(bad, first)
				}
			}

			m := r.start(failingAt(func(err error) error { return err }, bad...))
			m.WaitRecords(reuseRecords - len(bad))
			m.Closes()

			for _, event := range membertest.EventsOf[consumer.HandlerFailed](m.Member) {
				wantIntactReference(t, event.Err)
			}
		})
	}
}

// spoil overwrites the bytes of messages, as a handler that decodes in place
// does.
func spoil(messages []*consumer.Message) {
	for _, m := range messages {
		clear(m.Key)
		clear(m.Value)
		clear(m.Headers()[0].Value)
	}
}

func TestLaterAttemptsGetTheOriginalOfAReusedMessage(t *testing.T) {
	const bad = 120
	for _, c := range []struct {
		name        string
		err         error
		failures    int // of calls with the bad record
		deadLetters int
	}{
		{name: "retries", err: errBadRecord, failures: 2},
		{name: "NotBefore", err: consumer.NotBefore(time.Time{}), failures: 5},
		{name: "split in halves", err: errBadRecord, failures: 100, deadLetters: 1},
		{
			name: "split at the record", err: &consumer.RecordError{Offset: bad, Err: errBadRecord},
			failures: 100, deadLetters: 1,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			forEachReuse(t, func(t *testing.T, r *reuseRig) {
				tune.Sample(t)
				var letters []*consumer.Message
				r.cfg.Failure = consumer.FailurePolicy{Retries: 2, Backoff: time.Millisecond}
				r.cfg.Failure.DeadLetter = func(_ context.Context, m *consumer.Message, _ error) error {
					letters = append(letters, m)
					return nil
				}
				r.Write(at(0), 0, reuseRecords)

				m := newMember(t, "a", r.cfg)
				accept := reusetest.Checked(m.Member, nil)
				failures := 0
				r.delivery.Start(m.Member, m.Consumer, func(ctx context.Context, messages []*consumer.Message) error {
					if reusetest.Find(messages, bad) == nil || failures == c.failures {
						return accept(ctx, messages)
					}
					failures++
					report := func(err error) { t.Errorf("attempt %d: %v, want the original", failures, err) }
					reusetest.Watch(report, messages...)
					spoil(messages)
					return c.err
				})
				apitest.OnceEach(t, reuseRecords-c.deadLetters, m)
				m.Closes()

				if len(letters) != c.deadLetters {
					t.Errorf("%d dead letters, want %d", len(letters), c.deadLetters)
				}
				for _, letter := range letters {
					if err := reusetest.Check(letter, at(0), bad); err != nil {
						t.Errorf("the dead letter: %v, want the original", err)
					}
				}
			})
		})
	}
}

type onConsume func(*sarama.ConsumerMessage)

func (f onConsume) OnConsume(m *sarama.ConsumerMessage) { f(m) }

func TestReuseLeavesTheApplicationsMemoryAlone(t *testing.T) {
	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		// The pool would take a buffer of this size.
		original := bytes.Repeat([]byte("mine"), 1<<10)
		intercepted := bytes.Clone(original)
		handled := bytes.Clone(original)
		header := &sarama.RecordHeader{Key: intercepted, Value: intercepted}
		place := &consumer.Place{Topic: "mine"}
		r.cfg.Sarama.Consumer.Interceptors = []sarama.ConsumerInterceptor{onConsume(func(m *sarama.ConsumerMessage) {
			if want := reusetest.Record(at(0), m.Offset).Value; !bytes.Equal(m.Value, want) {
				t.Errorf("the interceptor's value = %.60q, want %.60q", m.Value, want)
			}
			m.Value = intercepted
			m.Headers = append(m.Headers, header)
		})}
		r.Write(at(0), 0, reuseRecords)

		m := newMember(t, "a", r.cfg)
		r.delivery.Start(m.Member, m.Consumer, func(_ context.Context, messages []*consumer.Message) error {
			for _, message := range messages {
				if !bytes.Equal(message.Value, original) || len(message.Headers()) != 2 {
					return fmt.Errorf("value %.60q with %d headers, want the interceptor's with 2",
						message.Value, len(message.Headers()))
				}
				m.NoteRecord(message.Topic, message.Partition, message.Offset)
				message.Key = handled
				message.Headers()[0].Value = handled
				message.Place = place
			}
			return nil
		})
		m.Wait("the records or an error", func() bool { return len(m.Records) == reuseRecords || m.Ended() })
		m.Closes()

		for name, got := range map[string][]byte{"interceptor": intercepted, "handler": handled, "header": header.Key} {
			if !bytes.Equal(got, original) {
				t.Errorf("the %s's memory = %.60q, want %.60q", name, got, original)
			}
		}
		if place.Topic != "mine" {
			t.Errorf("the handler's place has the topic %q, want %q", place.Topic, "mine")
		}
	})
}

// A lateLog keeps the errors of log records, as an asynchronous handler does.
type lateLog struct{ errors chan error }

func (l lateLog) Enabled(context.Context, slog.Level) bool { return true }
func (l lateLog) WithAttrs([]slog.Attr) slog.Handler       { return l }
func (l lateLog) WithGroup(string) slog.Handler            { return l }

func (l lateLog) Handle(_ context.Context, record slog.Record) error {
	for attr := range record.Attrs {
		if err, ok := attr.Value.Any().(error); ok && record.Message == "an interceptor failed" {
			l.errors <- err
		}
	}
	return nil
}

func TestTheLogOfAnInterceptorsPanicHoldsNoReusedBytes(t *testing.T) {
	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		log := lateLog{errors: make(chan error, 1)}
		r.cfg.Logger = slog.New(log)
		r.cfg.Sarama.Consumer.Interceptors = []sarama.ConsumerInterceptor{onConsume(func(m *sarama.ConsumerMessage) {
			if m.Offset == 30 {
				panic(&referringError{value: m.Value})
			}
		})}
		r.Write(at(0), 0, reuseRecords)

		m := r.start(nil)
		m.WaitRecords(reuseRecords)
		m.Closes()
		close(log.errors)

		got := fmt.Sprint(<-log.errors)
		if want := string(reusetest.Record(at(0), 30).Value); !strings.Contains(got, want) {
			t.Errorf("the logged error = %.100q, want it to contain %.60q", got, want)
		}
	})
}

func TestACloneOutlivesItsHandlerAndCommits(t *testing.T) {
	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		r.cfg.Commits = consumer.CommitManual
		r.Write(at(0), 0, reuseRecords)
		var clones []*consumer.Message

		m := r.start(func(_ context.Context, messages []*consumer.Message) error {
			for _, m := range messages {
				clones = append(clones, m.Clone())
			}
			return nil
		})
		m.WaitRecords(reuseRecords)
		err := clones[120].Commit(t.Context())
		m.Closes()

		if got, _ := apitest.Stored(t, r.cluster.Addrs(), "g", "orders", 0); got != 121 || err != nil {
			t.Errorf("committed offset = %d, %v, want 121", got, err)
		}
		for offset, clone := range clones {
			if err := reusetest.Check(clone, at(0), int64(offset)); err != nil {
				t.Fatalf("a clone: %v, want it intact", err)
			}
		}
	})
}

// describeMessage tells nil from empty.
func describeMessage(m *consumer.Message) string {
	text := fmt.Appendf(nil, "%v@%d, time %d, key %#v, value %#v",
		m.At(), m.Offset, m.Timestamp().UnixMilli(), m.Key, m.Value)
	for _, header := range m.Headers() {
		text = fmt.Appendf(text, ", %#v", *header)
	}
	return string(text)
}

func TestACloneEqualsItsMessageAndSharesNothing(t *testing.T) {
	for _, c := range []struct {
		name   string
		record sarama.ConsumerMessage
	}{
		{name: "nil"},
		{name: "empty", record: sarama.ConsumerMessage{Key: []byte{}, Value: []byte{}}},
		{name: "tombstone", record: sarama.ConsumerMessage{Key: []byte("key")}},
		{name: "full", record: sarama.ConsumerMessage{
			Topic: "orders", Partition: 3, Offset: 7, Timestamp: time.UnixMilli(1000),
			Key: []byte("key"), Value: []byte("value"),
			Headers: []*sarama.RecordHeader{
				{Key: []byte("nil")},
				{Key: []byte("empty"), Value: []byte{}},
				{Key: []byte("full"), Value: []byte("header")},
			},
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := consumer.MessageOf(&c.record)
			want := describeMessage(m)

			clone := m.Clone()
			clear(m.Key)
			clear(m.Value)
			for _, header := range m.Headers() {
				clear(header.Key)
				clear(header.Value)
				*header = sarama.RecordHeader{}
			}
			clear(m.Headers())
			m.Topic = "changed"
			*m = consumer.Message{}

			if got := describeMessage(clone); got != want {
				t.Errorf("clone = %s, want %s", got, want)
			}
		})
	}
}

func TestAMessageWithoutAPlaceCanBeCloned(t *testing.T) {
	m := &consumer.Message{Value: []byte("value")}

	clone := m.Clone()

	if clone.Place != nil || string(clone.Value) != "value" {
		t.Errorf("clone = %+v, want %+v", clone, m)
	}
}

func TestMessagesMayBeKeptWithoutReuseMessages(t *testing.T) {
	forEachReuse(t, func(t *testing.T, r *reuseRig) {
		r.cfg.ReuseMessages = false
		r.Write(at(0), 0, reuseRecords)
		var kept []*consumer.Message

		m := r.start(func(_ context.Context, messages []*consumer.Message) error {
			kept = append(kept, messages...)
			return nil
		})
		m.WaitRecords(reuseRecords)
		m.Closes()
		r.readElsewhere()

		for offset, message := range kept {
			if err := reusetest.Check(message, at(0), int64(offset)); err != nil {
				t.Fatalf("a kept message: %v, want it intact", err)
			}
		}
	})
}

func TestOtherDeliveriesRefuseReuseMessages(t *testing.T) {
	for _, c := range []struct {
		name    string
		workers int
		run     func(context.Context, *consumer.Consumer) error
	}{
		{name: "Workers", workers: 2, run: func(context.Context, *consumer.Consumer) error { return nil }},
		{name: "Poll", run: func(ctx context.Context, c *consumer.Consumer) error {
			_, err := c.Poll(ctx, 1)
			return err
		}},
	} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			cfg := config([]string{embeddedtest.Nobody(t)}, "g", "orders")
			cfg.ReuseMessages = true
			cfg.Workers = c.workers

			refusing, err := consumer.New(cfg)
			if err == nil {
				defer refusing.Close()
				err = c.run(t.Context(), refusing)
			}

			if text := fmt.Sprint(err); !strings.Contains(text, "ReuseMessages") || !strings.Contains(text, c.name) {
				t.Errorf("error = %v, want one that names ReuseMessages and %s", err, c.name)
			}
		})
	}
}
