package delivery

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

var produceKeys = []kmsg.Key{kmsg.Produce}

func rejectAll(context.Context, *consumer.Message) error { return errBadRecord }

// startDeadCluster starts a cluster with records in "orders", and the empty
// topic "dead". The configuration writes failed records there.
func startDeadCluster(t *testing.T, records int) (*embedded.Cluster, consumer.Config) {
	t.Helper()
	cluster := startCluster(t,
		embedded.Topic{Name: "orders", Partitions: 1, Records: []int{records}},
		embedded.Topic{Name: "dead", Partitions: 1})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Failure.DeadLetter = consumer.DeadLetterTo("dead")
	return cluster, cfg
}

// readAll returns the records that a topic has.
func readAll(t *testing.T, cluster *embedded.Cluster, topic string) (records []*consumer.Message) {
	t.Helper()
	var mu sync.Mutex
	cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: topic, To: consumer.End{To: consumer.ToNow}})
	apitest.Read(t, cfg, func(_ context.Context, m *consumer.Message) error {
		mu.Lock()
		defer mu.Unlock()
		records = append(records, m)
		return nil
	}).Completes()
	return records
}

// expectDead checks the original offsets of the records in "dead", in any
// order.
func expectDead(t *testing.T, cluster *embedded.Cluster, want ...string) {
	t.Helper()
	var got []string
	for _, m := range readAll(t, cluster, "dead") {
		got = append(got, string(m.Headers()[2].Value))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("dead letters have the offsets %v, want %v", got, want)
	}
}

func awaitCommit(t *testing.T, cluster *embedded.Cluster, want int64) {
	t.Helper()
	embeddedtest.Eventually(t, fmt.Sprint("a commit of offset ", want), func() bool {
		offset, _ := apitest.Stored(t, cluster.Addrs(), "g", "orders", 0)
		return offset == want
	})
}

// deadLetterDeliveries start something that fails every record of "orders", and
// commits to the group of cfg.
var deadLetterDeliveries = map[string]func(*testing.T, consumer.Config){
	"Run": func(t *testing.T, cfg consumer.Config) { start(t, "a", cfg, rejectAll) },
	"Workers": func(t *testing.T, cfg consumer.Config) {
		cfg.Workers = 4
		start(t, "a", cfg, rejectAll)
	},
	"RunBatches with reused messages": func(t *testing.T, cfg consumer.Config) {
		cfg.ReuseMessages = true
		a := apitest.NewMember(t, "a", cfg)
		a.Start(func(ctx context.Context) error {
			return a.RunBatches(ctx, func(context.Context, *consumer.Batch) error { return errBadRecord })
		})
	},
	"Reader": func(t *testing.T, cfg consumer.Config) {
		reader := apitest.ReaderConfig(cfg.Brokers, consumer.Range{Topic: "orders"})
		reader.Group = cfg.Group
		reader.Failure = cfg.Failure
		apitest.Read(t, reader, rejectAll)
	},
	"Poll": func(t *testing.T, cfg consumer.Config) {
		deadLetter := cfg.Failure.DeadLetter
		cfg.Failure = consumer.FailurePolicy{}
		a := apitest.NewMember(t, "a", cfg)
		t.Cleanup(func() { _ = a.Close() })
		a.Go(func(ctx context.Context) error {
			for {
				batches, err := a.Poll(ctx, 1)
				if err == nil {
					err = deadLetter(ctx, &batches[0].Messages[0], errBadRecord)
				}
				if err != nil {
					return err
				}
			}
		})
	},
}

func TestDeadLetterIsAcknowledgedByAllReplicas(t *testing.T) {
	for name, deliver := range deadLetterDeliveries {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			if name == "Reader" && apitest.BrokerAssigns(t) {
				return // a reader has no group protocol
			}
			cluster, cfg := startDeadCluster(t, 3)
			cfg.Sarama.Producer.RequiredAcks = sarama.NoResponse
			embeddedtest.Forbid(t, cluster.Fake(), kfake.Fault{
				Keys: produceKeys, When: func(r kmsg.Request) bool { return r.(*kmsg.ProduceRequest).Acks != -1 },
			})
			outage := embeddedtest.Inject(t, cluster.Fake(),
				kfake.Fault{Keys: produceKeys, Err: kerr.NotEnoughReplicas, Count: -1})

			deliver(t, cfg)
			time.Sleep(30 * time.Second)

			if offset, _ := apitest.Stored(t, cluster.Addrs(), "g", "orders", 0); offset > 0 {
				t.Errorf("offset %d is committed without an acknowledgement, want none above 0", offset)
			}
			outage.Remove()
			awaitCommit(t, cluster, 3)
			expectDead(t, cluster, "0", "1", "2")
		})
	}
}

func TestDeadLetterKeepsTheRecord(t *testing.T) {
	// The error is cut to 1,024 bytes.
	cause := errors.New("bad " + strings.Repeat("é", 1000))
	wantHeaders := "[trace=1 assignkit.topic=orders assignkit.partition=0 assignkit.offset=0 " +
		"assignkit.timestamp=1234 assignkit.error=bad " + strings.Repeat("é", 510) + "]"

	for name, data := range map[string][]byte{"nil": nil, "empty": {}, "one byte": []byte("x")} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster, cfg := startDeadCluster(t, 0)
			embeddedtest.Send(t, cluster.Addrs(), cluster.Config("test"), &sarama.ProducerMessage{
				Topic: "orders", Key: sarama.ByteEncoder(data), Value: sarama.ByteEncoder(data),
				Timestamp: time.UnixMilli(1234),
				Headers:   []sarama.RecordHeader{{Key: []byte("trace"), Value: []byte("1")}},
			})
			began := time.Now().Truncate(time.Millisecond)

			start(t, "a", cfg, func(context.Context, *consumer.Message) error { return cause }).BecomesReady()
			awaitCommit(t, cluster, 1)

			letter := readAll(t, cluster, "dead")[0]
			if !reflect.DeepEqual(letter.Key, data) || !reflect.DeepEqual(letter.Value, data) {
				t.Errorf("key = %#v and value = %#v, want both %#v", letter.Key, letter.Value, data)
			}
			var headers []string
			for _, h := range letter.Headers() {
				headers = append(headers, fmt.Sprintf("%s=%s", h.Key, h.Value))
			}
			if got := fmt.Sprint(headers); got != wantHeaders {
				t.Errorf("headers = %s, want %s", got, wantHeaders)
			}
			if letter.Timestamp().Before(began) {
				t.Errorf("timestamp = %v, want at least %v", letter.Timestamp(), began)
			}
		})
	}
}

func TestDeadLettersFollowTheirLeader(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const partitions, keys = 4, 12
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 3},
			embedded.Topic{Name: "orders", Partitions: 1}, embedded.Topic{Name: "dead", Partitions: partitions})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Workers = keys
		cfg.Failure.DeadLetter = consumer.DeadLetterTo("dead")
		start(t, "a", cfg, rejectAll).BecomesReady()

		for round := range 3 {
			for p := range partitions {
				embeddedtest.Move(t, cluster, "dead", int32(p), int32((round+p)%3))
			}
			var records []*sarama.ProducerMessage
			for key := range keys {
				records = append(records, &sarama.ProducerMessage{Topic: "orders", Key: sarama.ByteEncoder{byte(key)}})
			}
			embeddedtest.Send(t, cluster.Addrs(), cluster.Config("test"), records...)
			awaitCommit(t, cluster, int64((round+1)*keys))
		}

		letters := readAll(t, cluster, "dead")
		if len(letters) != 3*keys {
			t.Errorf("got %d dead letters, want %d", len(letters), 3*keys)
		}
		for _, m := range letters {
			keyed := &sarama.ProducerMessage{Key: sarama.ByteEncoder(m.Key)}
			want, _ := sarama.NewHashPartitioner("dead").Partition(keyed, partitions)
			if m.Partition != want {
				t.Errorf("key %v is in partition %d, want %d as with Sarama", m.Key, m.Partition, want)
			}
		}
	})
}

func TestDeadLetterIsWrittenSoonAfterAnElection(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := startDeadCluster(t, 1)
		elected := time.Now().Add(13 * time.Second)
		embeddedtest.Control(t, cluster.Fake(), kmsg.Produce, func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			response := r.ResponseKind().(*kmsg.ProduceResponse)
			response.Topics = []kmsg.ProduceResponseTopic{{
				Topic:      "dead",
				Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.NotLeaderForPartition.Code}},
			}}
			return response, nil, time.Now().Before(elected)
		})

		start(t, "a", cfg, rejectAll)
		time.Sleep(time.Until(elected) + 3*time.Second)

		expectDead(t, cluster, "0")
	})
}

func TestDeadLetterRetriesOnlyTransientErrors(t *testing.T) {
	const failures = 4
	tests := map[string]struct {
		err           *kerr.Error
		wantHits      int
		misconfigured bool
	}{
		"too few replicas": {err: kerr.NotEnoughReplicas, wantHits: failures},
		"slow replicas":    {err: kerr.RequestTimedOut, wantHits: failures},
		"unknown topic":    {err: kerr.UnknownTopicOrPartition, wantHits: failures},
		"policy violation": {err: kerr.PolicyViolation, wantHits: failures},

		"invalid, so resent alone":        {err: kerr.InvalidRecord, wantHits: 2},
		"too large, so resent compressed": {err: kerr.MessageTooLarge, wantHits: 3},

		"invalid topic":      {err: kerr.InvalidTopicException, wantHits: 1, misconfigured: true},
		"old message format": {err: kerr.UnsupportedForMessageFormat, wantHits: 1, misconfigured: true},
		"no ACL":             {err: kerr.TopicAuthorizationFailed, wantHits: 1, misconfigured: true},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster, cfg := startDeadCluster(t, 1)
			refusal := kfake.Fault{Keys: produceKeys, Err: test.err, Count: failures}
			fault := embeddedtest.Inject(t, cluster.Fake(), refusal)

			a := start(t, "a", cfg, rejectAll)
			time.Sleep(time.Minute)
			err := a.CloseResult()

			if got := fault.Hits(); got != test.wantHits {
				t.Errorf("%d requests failed, want %d", got, test.wantHits)
			}
			if got, want := errors.Is(err, sarama.KError(test.err.Code)), test.wantHits < failures; got != want {
				t.Errorf("errors.Is(%v, %v) = %t, want %t", err, test.err, got, want)
			}
			if got := errors.Is(err, callbacks.ErrMisconfigured); got != test.misconfigured {
				t.Errorf("errors.Is(%v, ErrMisconfigured) = %t, want %t", err, got, test.misconfigured)
			}
		})
	}
}

func TestRejectedDeadLetterFailsNoOther(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		err := embeddedtest.Admin(t, cluster).CreateTopic("dead", &sarama.TopicDetail{
			NumPartitions: 1, ReplicationFactor: 1, ConfigEntries: map[string]*string{"max.message.bytes": new("2000")},
		}, false)
		if err != nil {
			t.Fatal(err)
		}

		// Record 3 is too large, and record 5 fits only when compressed.
		var records []*sarama.ProducerMessage
		for i, size := range []int{1200, 1200, 1200, 3000, 1200, 9000, 1200} {
			value := make([]byte, size)
			if i != 5 {
				rand.Read(value)
			}
			records = append(records, &sarama.ProducerMessage{
				Topic: "orders", Key: sarama.ByteEncoder{byte(i)}, Value: sarama.ByteEncoder(value),
			})
		}
		embeddedtest.Send(t, cluster.Addrs(), cluster.Config("test"), records...)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Workers = len(records)
		cfg.Failure = consumer.FailurePolicy{DeadLetter: consumer.DeadLetterTo("dead"), Then: consumer.ThenSkip}

		// The letters gather while the first request is held.
		entered, release := apitest.Hold(cluster.Fake(), kmsg.Produce)
		start(t, "a", cfg, rejectAll)
		<-entered
		time.Sleep(time.Second)
		close(release)

		awaitCommit(t, cluster, int64(len(records)))
		expectDead(t, cluster, "0", "1", "2", "4", "5", "6")
	})
}

func TestDeadLetterWaitsBrieflyForAMissingTopic(t *testing.T) {
	tests := map[string]struct {
		missingFor time.Duration
		timeout    time.Duration
		want       error
	}{
		"created soon":       {missingFor: 3 * time.Second, timeout: time.Hour},
		"created too late":   {missingFor: time.Minute, timeout: time.Hour, want: callbacks.ErrMisconfigured},
		"context ends first": {missingFor: time.Minute, timeout: time.Second, want: callbacks.ErrMisconfigured},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster, cfg := startDeadCluster(t, 1)
			cfg.Failure.Then = consumer.ThenSkip
			cfg.Failure.DeadLetter = deadLetterWithin(test.timeout, "late")

			a := start(t, "a", cfg, rejectAll)
			time.Sleep(test.missingFor)
			apitest.CreateTopic(t, cluster, embedded.Topic{Name: "late", Partitions: 1})
			time.Sleep(time.Minute)

			if err := a.CloseResult(); !errors.Is(err, test.want) {
				t.Errorf("Run() = %v, want %v", err, test.want)
			}
			if got, want := len(readAll(t, cluster, "late")) == 1, test.want == nil; got != want {
				t.Errorf("the letter was written: %t, want %t", got, want)
			}
		})
	}
}

func deadLetterWithin(limit time.Duration, topic string) func(context.Context, *consumer.Message, error) error {
	return func(ctx context.Context, m *consumer.Message, err error) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return consumer.DeadLetterTo(topic)(ctx, m, err)
	}
}

func TestDeadLetterEndsAtItsCallersDeadline(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := startDeadCluster(t, 1)
		cfg.Failure.DeadLetter = deadLetterWithin(time.Second, "dead")
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: produceKeys, Err: kerr.NotEnoughReplicas, Count: -1})

		err := start(t, "a", cfg, rejectAll).Result()

		if !errors.Is(err, sarama.ErrNotEnoughReplicas) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Run() = %v, want the broker's error and the deadline", err)
		}
	})
}

func TestSeekEndsTheRetriesOfADeadLetter(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := startDeadCluster(t, 3)
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: produceKeys, Err: kerr.NotEnoughReplicas, Count: -1})
		a := start(t, "a", cfg, failAt(0))
		time.Sleep(time.Minute)
		if err := a.Ready(); !errors.Is(err, sarama.ErrNotEnoughReplicas) {
			t.Errorf("Ready() = %v, want the broker's error", err)
		}

		if err := a.Seek(apitest.At(0), apitest.FromOffset(1)); err != nil {
			t.Fatal(err)
		}

		a.WaitRecords(2)
		apitest.ExpectRecords(t, a, "orders-0@1", "orders-0@2")
	})
}

func TestUnansweredDeadLetterIsReportedAndResent(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := startDeadCluster(t, 1)
		log := apitest.LogTo(&cfg)
		recovers := time.Now().Add(25 * time.Second)
		embeddedtest.Control(t, cluster.Fake(), kmsg.Produce, func(kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			return nil, nil, time.Now().Before(recovers)
		})

		a := start(t, "a", cfg, rejectAll)
		time.Sleep(24 * time.Second)

		const want = "not acknowledged within 10s"
		if log.Count(want) == 0 || !strings.Contains(fmt.Sprint(a.Ready()), want) {
			t.Errorf("Ready() = %v, want %q there and in the log:\n%s", a.Ready(), want, log)
		}
		time.Sleep(20 * time.Second)
		awaitCommit(t, cluster, 1)
		a.BecomesReady()
		expectDead(t, cluster, "0")
	})
}

func TestDeadLetterNeedsARunningSourceAndAnotherTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := startDeadCluster(t, 1)
		embeddedtest.Forbid(t, cluster.Fake(), kfake.Fault{Keys: produceKeys})
		var kept *consumer.Message
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			kept = m
			return nil
		})
		a.WaitRecords(1)
		a.Closes()

		for name, test := range map[string]struct {
			topic   string
			message *consumer.Message
			want    error
		}{
			"its own topic": {topic: "orders", message: kept, want: callbacks.ErrMisconfigured},
			"no topic":      {message: kept, want: callbacks.ErrMisconfigured},
			"after Run":     {topic: "dead", message: kept, want: consumer.ErrNotRunning},
			"not delivered": {topic: "dead", message: consumer.MessageOf(kept.Sarama()), want: consumer.ErrNotRunning},
		} {
			err := consumer.DeadLetterTo(test.topic)(t.Context(), test.message, errBadRecord)
			if !errors.Is(err, test.want) {
				t.Errorf("%s: DeadLetterTo() = %v, want %v", name, err, test.want)
			}
		}
	})
}
