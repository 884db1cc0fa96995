package delivery

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

func firstPartitions(n int32) (list []int32) {
	for p := range n {
		list = append(list, p)
	}
	return list
}

func TestReaderSaysWhyARangeCannotBeRead(t *testing.T) {
	tests := map[string]struct {
		read     consumer.Range
		denied   []kmsg.Key // requests that fail for lack of an ACL
		wantErr  error
		wantText string
	}{
		"unknown topic": {
			read:    consumer.Range{Topic: "ordres", To: now},
			wantErr: consumer.ErrNoPartition, wantText: "reading ordres: it does not exist; is the name right?",
		},
		"unknown topic's partition": {
			read:    consumer.Range{Topic: "ordres", Partitions: []int32{3}},
			wantErr: consumer.ErrNoPartition, wantText: "ordres",
		},
		"unknown partition": {
			read:     consumer.Range{Topic: "orders", Partitions: []int32{0, 3}, To: now},
			wantErr:  consumer.ErrNoPartition,
			wantText: "reading orders-3: it does not exist; the topic has partitions 0 to 1",
		},
		"many unknown partitions": {
			read:    consumer.Range{Topic: "orders", Partitions: firstPartitions(1000), To: now},
			wantErr: consumer.ErrNoPartition, wantText: "0 to 1\nreading orders: 988 more partitions do not exist",
		},
		"start after the log's end": {
			read:    consumer.Range{Topic: "orders", Partitions: []int32{1}, From: apitest.FromOffset(6)},
			wantErr: consumer.ErrRange, wantText: "it begins at offset 6, and the log ends at 5",
		},
		"Metadata is denied": {
			read: consumer.Range{Topic: "orders"}, denied: []kmsg.Key{kmsg.Metadata},
			wantErr: consumer.ErrTopicUnauthorized, wantText: "READ and DESCRIBE",
		},
		"Fetch is denied": {
			read: consumer.Range{Topic: "orders"}, denied: []kmsg.Key{kmsg.Fetch},
			wantErr: consumer.ErrTopicUnauthorized, wantText: "READ and DESCRIBE",
		},
		"ListOffsets is denied": {
			read: consumer.Range{Topic: "orders"}, denied: []kmsg.Key{kmsg.ListOffsets},
			wantErr: consumer.ErrTopicUnauthorized, wantText: "READ and DESCRIBE",
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			if test.denied != nil {
				embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
					Keys: test.denied, Err: kerr.TopicAuthorizationFailed, Count: -1,
				})
			}

			err := read(t, cluster, test.read).Result()

			if _, ok := errors.AsType[*consumer.RangeError](err); !ok || !errors.Is(err, test.wantErr) {
				t.Errorf("Run() = %v, want a RangeError that wraps %q", err, test.wantErr)
			}
			if !errorContains(err, test.wantText) {
				t.Errorf("Run() = %v, want an error with %q", err, test.wantText)
			}
		})
	}
}

func TestReaderFailsIfNoBrokerIsReachable(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := apitest.ReaderConfig([]string{embeddedtest.Nobody(t)}, consumer.Range{Topic: "orders"})

		err := apitest.Read(t, cfg, nil).Result()

		if want := "none of the brokers"; !errorContains(err, want) {
			t.Errorf("Run() = %v, want an error with %q", err, want)
		}
	})
}

// The failure policy works as it does for a group member.
func TestReaderAppliesTheFailurePolicy(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: now})
		fail := failAt(2)

		// By default, the first failure ends Run.
		r := apitest.Read(t, cfg, fail)
		err := r.Result()
		failed, ok := errors.AsType[*consumer.HandlerError](err)
		if !ok || failed.Offset != 2 || !errors.Is(failed, errBadRecord) {
			t.Errorf("Run() = %v, want a HandlerError at offset 2 that wraps %q", err, errBadRecord)
		}
		r.Wants("orders-0", 0, 2)

		// With retries and DeadLetter, the reader gets past the record.
		var deadLetters []int64
		cfg.Failure = consumer.FailurePolicy{Retries: 3, Backoff: time.Millisecond}
		cfg.Failure.DeadLetter = func(_ context.Context, m *consumer.Message, _ error) error {
			deadLetters = append(deadLetters, m.Offset)
			return nil
		}
		calls := 0
		apitest.Read(t, cfg, func(ctx context.Context, m *consumer.Message) error {
			calls++
			return fail(ctx, m)
		}).Completes()
		if calls != 8 {
			t.Errorf("the handler was called %d times, want 8 for 5 records and 3 retries", calls)
		}
		if want := []int64{2}; !slices.Equal(deadLetters, want) {
			t.Errorf("dead letters = %v, want %v", deadLetters, want)
		}
	})
}

func TestReaderReportsAStuckHandlerOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: now})
		cfg.StuckAfter = 20 * time.Millisecond
		release := make(chan struct{})
		r := apitest.Read(t, cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Partition == 1 && m.Offset == 1 {
				<-release
			}
			return nil
		})

		// Partition 1 is stuck, which does not delay partition 0.
		r.Awaits("HandlerStuck is emitted", func() bool {
			return hasEvent(r, func(e consumer.HandlerStuck) bool {
				return e.Err.Partition.Partition == 1 && e.Err.Offset == 1 && e.Err.For >= cfg.StuckAfter && !e.Lost
			})
		})
		waitRead(r, "orders-0", 3)
		time.Sleep(2 * cfg.StuckAfter) // time for a duplicate report
		close(release)

		if err := r.Result(); err != nil {
			t.Errorf("Run() = %v, want nil", err)
		}
		if got := membertest.EventsOf[consumer.HandlerStuck](r.Member); len(got) != 1 {
			t.Errorf("HandlerStuck events = %v, want one", got)
		}
	})
}

func TestReaderReportsTheReturnOfAStuckHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders"})
		cfg.StuckAfter = 10 * time.Millisecond
		release := make(chan struct{})
		r := apitest.Read(t, cfg, func(context.Context, *consumer.Message) error {
			<-release
			return nil
		})
		r.Awaits("HandlerStuck is emitted", func() bool {
			return len(membertest.EventsOf[consumer.HandlerStuck](r.Member)) > 0
		})

		close(release)

		r.Awaits("HandlerReturned is emitted", func() bool {
			return hasEvent(r, func(e consumer.HandlerReturned) bool { return e.Partition.Topic == "orders" })
		})
		if err := r.Close(); err != nil {
			t.Errorf("Close() = %v, want nil", err)
		}
	})
}
