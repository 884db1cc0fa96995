package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// An invalid configuration is rejected before any connection is made.
func TestReaderConfig(t *testing.T) {
	one := []int32{0}
	for _, test := range []struct {
		name string
		cfg  consumer.ReaderConfig
		want string
	}{
		{"nothing", consumer.ReaderConfig{}, "set ReaderConfig.Brokers"},
		{"no ranges", apitest.ReaderConfig([]string{"a:1"}), "set ReaderConfig.Ranges"},
		{"no address", apitest.ReaderConfig([]string{"a"}, consumer.Range{Topic: "t"}), `invalid address "a"`},
		{"no topic", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{}), "invalid topic name"},
		{"empty list", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", Partitions: []int32{}}), "nil is all of them"},
		{"negative partition", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", Partitions: []int32{-3}}), "counted from 0"},
		{"twice", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", Partitions: []int32{1, 2, 1}}), "t-1: the range cannot be read: it is named twice"},
		{"overlap", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", Partitions: []int32{1, 2}},
			consumer.Range{Topic: "t", Partitions: []int32{2}}), "t-2: the range cannot be read: it is in two ranges"},
		{"all twice", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", Partitions: []int32{1, 2}}, consumer.Range{Topic: "t"}), "two ranges"},
		{"negative from", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", From: apitest.FromOffset(-1)}), "its beginning: offset -1 is negative"},
		{"negative to", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", To: apitest.ToOffset(-1)}), "its end: offset -1 is negative"},
		{"no time", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", To: consumer.End{To: consumer.ToTimestamp}}), "no time is set"},
		{"time without", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", To: consumer.End{Time: time.Now()}}), "the end is never"},
		{"offset without", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", To: consumer.End{To: consumer.ToNow, Offset: 3}}), "the end is now"},
		{"no kind", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", To: consumer.End{To: 9}}),
			"kind of end To(9)"},
		{"backwards", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", Partitions: one, From: apitest.FromOffset(7), To: apitest.ToOffset(3)}), "it ends at offset 3, before it begins at 7"},
		{"back in time", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", From: apitest.FromTime(time.Unix(9, 0)), To: apitest.ToTime(time.Unix(5, 0))}), "before it begins at"},
		{"latest to now", apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", From: latest, To: now}), "nothing is between"},
		{"out of range", func() consumer.ReaderConfig {
			c := apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t"})
			c.OutOfRange = 9
			c.Commits = 9
			c.Buffer = -1
			c.CloseTimeout = -1
			c.StalledAfter = time.Millisecond
			c.Failure.Then = 9
			return c
		}(), "OutOfRange value 9"},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			_, err := consumer.NewReader(test.cfg)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%v, wanted %s", err, test.want)
			}
		})
	}
	_, err := consumer.NewReader(apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t", Partitions: one, From: apitest.FromOffset(7), To: apitest.ToOffset(3)}))
	if wrong, ok := errors.AsType[*consumer.RangeError](err); !ok || !errors.Is(err, consumer.ErrRange) || wrong.Topic != "t" {
		t.Errorf("%#v", err)
	}
	group := embeddedtest.NewConfig()
	group.Consumer.Group.Rebalance.Retry.Max, group.Consumer.Return.Errors = 7, true
	cfg := apitest.ReaderConfig([]string{"a:1"}, consumer.Range{Topic: "t"})
	cfg.Sarama = group
	_, err = consumer.NewReader(cfg)
	if e, ok := errors.AsType[*consumer.SaramaError](err); !ok || len(e.Fields) != 1 || e.Fields[0].Name != "Consumer.Return.Errors" {
		t.Errorf("%v", err)
	}
}

func manyPartitions(n int32) (list []int32) {
	for p := range n {
		list = append(list, p)
	}
	return list
}

// A range that cannot be read ends Run with an error that names the cause.
func TestReaderRefuses(t *testing.T) {
	deny := func(t *testing.T, c *kfake.Cluster) {
		embeddedtest.Inject(t, c, kfake.Fault{
			Keys: []kmsg.Key{kmsg.Metadata}, Err: kerr.TopicAuthorizationFailed, Count: -1,
		})
	}
	for _, test := range []struct {
		name  string
		ask   consumer.Range
		fault func(*testing.T, *kfake.Cluster)
		is    error
		want  string
	}{
		{"unknown topic", consumer.Range{Topic: "ordres", To: now}, nil, consumer.ErrNoPartition, "reading ordres: it does not exist; is the name right?"},
		{"unknown topic's partition", consumer.Range{Topic: "ordres", Partitions: []int32{3}}, nil, consumer.ErrNoPartition, "ordres"},
		{"unknown partition", consumer.Range{Topic: "orders", Partitions: []int32{0, 3}, To: now}, nil, consumer.ErrNoPartition, "reading orders-3: it does not exist; the topic has partitions 0 to 1"},
		{"many partitions", consumer.Range{Topic: "orders", Partitions: manyPartitions(1000), To: now}, nil, consumer.ErrNoPartition, "0 to 1\nreading orders: 988 more partitions do not exist"},
		{"behind the end", consumer.Range{Topic: "orders", Partitions: []int32{1}, From: apitest.FromOffset(6)}, nil, consumer.ErrRange, "it begins at offset 6, and the log ends at 5"},
		{"not allowed to see", consumer.Range{Topic: "orders"}, deny, consumer.ErrTopicUnauthorized, "READ and DESCRIBE"},
		{"not allowed to read", consumer.Range{Topic: "orders"}, func(t *testing.T, c *kfake.Cluster) {
			embeddedtest.Inject(t, c, kfake.Fault{
				Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.TopicAuthorizationFailed, Count: -1,
			})
		}, consumer.ErrTopicUnauthorized, "READ and DESCRIBE"},
		{"not allowed to ask", consumer.Range{Topic: "orders"}, func(t *testing.T, c *kfake.Cluster) {
			embeddedtest.Inject(t, c, kfake.Fault{
				Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.TopicAuthorizationFailed, Count: -1,
			})
		}, consumer.ErrTopicUnauthorized, "READ and DESCRIBE"},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			if test.fault != nil {
				test.fault(t, c.Fake())
			}
			err := apitest.Read(t, apitest.ReaderConfig(c.Addrs(), test.ask), nil).Result()
			if _, ok := errors.AsType[*consumer.RangeError](err); !ok || !errors.Is(err, test.is) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("it ends with %v, wanted %q", err, test.want)
			}
		})
	}
	embeddedtest.RunVirtual(t, "nobody there", func(t *testing.T) {
		err := apitest.Read(t, apitest.ReaderConfig([]string{embeddedtest.Nobody(t)}, consumer.Range{Topic: "orders"}), nil).Result()
		if err == nil || !strings.Contains(err.Error(), "none of the brokers") {
			t.Errorf("it ends with %v", err)
		}
	})
}

// Deleted records are reported, and skipped according to OutOfRange.
func TestReaderOutOfRange(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		if err := embeddedtest.Admin(t, c).DeleteRecords("orders", map[int32]int64{0: 6}); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, c, "orders", 0, 2)
		for _, test := range []struct {
			out         consumer.OutOfRange
			first, last int64
		}{{consumer.OutOfRangeEarliest, 6, 12}, {consumer.OutOfRangeLatest, 12, 12}, {consumer.OutOfRangeFail, 0, 0}} {
			cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", Partitions: []int32{0}, From: apitest.FromOffset(2), To: now})
			cfg.OutOfRange = test.out
			r := apitest.Read(t, cfg, nil)
			err := r.Result()
			if failed, ok := errors.AsType[*consumer.ReadError](err); ok != (test.out == consumer.OutOfRangeFail) || ok && failed.Offset != 2 {
				t.Errorf("%d: %v", test.out, err)
			}
			r.Wants("orders-0", test.first, test.last)
			if !told(r, func(e consumer.OffsetOutOfRange) bool { return e.Wanted == 2 && e.Start == 6 && e.End == 12 }) {
				t.Errorf("%d: it was not told", test.out)
			}
		}
		r := apitest.Read(t, apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", Partitions: []int32{0}, From: apitest.FromOffset(2), To: apitest.ToOffset(4)}), nil)
		r.Completes()
		if got := r.Of("orders-0"); len(got) > 0 {
			t.Errorf("of a range that is gone it reads %v", got)
		}
	})
}

// The log's last records are deleted while earlier ones are handled. A range
// that ends among the deleted records still completes.
func TestReaderEndsBehindWhatIsGone(t *testing.T) {
	for name, to := range map[string]consumer.End{"now": now, "offset": apitest.ToOffset(8)} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			for range 10 {
				embeddedtest.Produce(t, c, "orders", 0, 1)
			}
			cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: to})
			cfg.PartitionBuffer = 1
			cfg.Sarama = embeddedtest.NewConfig()
			cfg.Sarama.Consumer.Fetch.Default = 1
			admin := embeddedtest.Admin(t, c)
			r := apitest.Read(t, cfg, func(_ context.Context, m *consumer.Message) error {
				if m.Offset == 0 {
					return admin.DeleteRecords("orders", map[int32]int64{0: 10})
				}
				return nil
			})
			r.Completes()
			if got := r.Of("orders-0"); len(got) > 4 {
				t.Errorf("it has read %v", got)
			}
			if !slices.Contains(r.Noted(), fmt.Sprintf("caught up orders-0@%d", len(r.Of("orders-0")))) && to == now {
				t.Errorf("it was told %q", r.Noted())
			}
		})
	}
}

// The failure policy works as it does for a group member.
func TestReaderFailures(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		broken := errors.New("broken")
		tries := 0
		fails := func(_ context.Context, m *consumer.Message) error {
			tries++
			if m.Offset == 2 {
				return broken
			}
			return nil
		}
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: now})
		r := apitest.Read(t, cfg, fails)
		if e, ok := errors.AsType[*consumer.HandlerError](r.Result()); !ok || e.Offset != 2 || !errors.Is(e, broken) {
			t.Errorf("it ends with %v", e)
		}
		r.Wants("orders-0", 0, 2)

		tries = 0
		var dead []int64
		cfg.Failure = consumer.FailurePolicy{Retries: 3, Backoff: time.Millisecond, DeadLetter: func(_ context.Context, m *consumer.Message, _ error) error {
			dead = append(dead, m.Offset)
			return nil
		}}
		r = apitest.Read(t, cfg, fails)
		r.Completes()
		if tries != 8 || len(dead) != 1 || dead[0] != 2 {
			t.Errorf("%d tries, dead letters %v", tries, dead)
		}
	})
}

// Stopping a reader before the end of its range returns ErrIncomplete.
func TestReaderIncomplete(t *testing.T) {
	gone := errors.New("gone home")
	for _, test := range []struct {
		name string
		to   consumer.End
		stop func(*apitest.Reading, context.CancelCauseFunc)
		is   error
	}{
		{"context", now, func(_ *apitest.Reading, cancel context.CancelCauseFunc) { cancel(gone) }, gone},
		{"close", now, func(r *apitest.Reading, _ context.CancelCauseFunc) { _ = r.Close() }, consumer.ErrIncomplete},
		{"context, without end", consumer.End{}, func(_ *apitest.Reading, cancel context.CancelCauseFunc) { cancel(gone) }, nil},
		{"close, without end", consumer.End{}, func(r *apitest.Reading, _ context.CancelCauseFunc) { _ = r.Close() }, nil},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1000}})
			r := apitest.NewReading(t, apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: test.to}))
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			err := r.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
				r.Note(m)
				if m.Offset == 3 {
					test.stop(r, cancel)
				}
				return ctx.Err()
			})
			if !errors.Is(err, test.is) || errors.Is(err, consumer.ErrIncomplete) != (test.is != nil) {
				t.Errorf("it ends with %v", err)
			}
			r.Wants("orders-0", 0, 4)
		})
	}
}

// Run also returns ErrIncomplete if the reader is stopped before it starts.
func TestReaderStoppedBefore(t *testing.T) {
	for _, test := range []struct {
		name string
		what consumer.Range
		is   error
	}{
		{"a partition", consumer.Range{Topic: "orders", Partitions: []int32{0}, To: now}, consumer.ErrIncomplete},
		{"a topic", consumer.Range{Topic: "orders", To: apitest.ToOffset(3)}, consumer.ErrIncomplete},
		{"without end", consumer.Range{Topic: "orders"}, nil},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
			fails := func(context.Context, *consumer.Message) error {
				t.Error("a record is handled")
				return nil
			}
			r := apitest.NewReading(t, apitest.ReaderConfig(c.Addrs(), test.what))
			if err := r.Run(apitest.Cancelled(), fails); !errors.Is(err, test.is) || errors.Is(err, context.Canceled) != (test.is != nil) {
				t.Errorf("its context has ended, and it ends with %v", err)
			}
			r = apitest.NewReading(t, apitest.ReaderConfig(c.Addrs(), test.what))
			_ = r.Close()
			if err := r.Run(t.Context(), fails); !errors.Is(err, test.is) {
				t.Errorf("it is closed, and ends with %v", err)
			}
		})
	}
}

// A handler that never returns does not block shutdown forever.
func TestReaderUnclean(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders"})
		cfg.CloseTimeout = 50 * time.Millisecond
		release, began := make(chan struct{}), make(chan struct{})
		r := apitest.Read(t, cfg, func(context.Context, *consumer.Message) error {
			close(began)
			<-release
			return nil
		})
		<-began
		if err := r.Close(); !errors.Is(err, consumer.ErrUnclean) {
			t.Errorf("it ends with %v", err)
		}
		close(release)
	})
}

// A stuck handler is reported once, and may still return later.
func TestReaderStuck(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: now})
		cfg.StuckAfter = 20 * time.Millisecond
		release := make(chan struct{})
		r := apitest.Read(t, cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Partition == 1 && m.Offset == 1 {
				<-release
			}
			return nil
		})
		r.Awaits("it is reported", func() bool {
			return told(r, func(e consumer.HandlerStuck) bool {
				return e.Err.Partition.Partition == 1 && e.Err.Offset == 1 && e.Err.For >= cfg.StuckAfter && !e.Lost
			})
		})
		r.Awaits("the other partition is read", func() bool { return len(r.Of("orders-0")) == 3 })
		time.Sleep(2 * cfg.StuckAfter) // time for a duplicate report
		close(release)
		if err := r.Result(); err != nil {
			t.Error(err)
		}
		r.Mu.Lock()
		defer r.Mu.Unlock()
		reports := 0
		for _, e := range r.Events {
			if _, ok := e.(consumer.HandlerStuck); ok {
				reports++
			}
		}
		if reports != 1 {
			t.Errorf("it is reported %d times", reports)
		}
	})
}

// A handler returns after it was reported as stuck.
func TestReaderReturns(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders"})
		cfg.StuckAfter = 10 * time.Millisecond
		release := make(chan struct{})
		r := apitest.Read(t, cfg, func(context.Context, *consumer.Message) error {
			<-release
			return nil
		})
		r.Awaits("it is reported", func() bool { return told(r, func(consumer.HandlerStuck) bool { return true }) })
		close(release)
		r.Awaits("that it has returned is", func() bool {
			return told(r, func(e consumer.HandlerReturned) bool { return e.Partition.Topic == "orders" })
		})
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
}
