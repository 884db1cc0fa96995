package transact_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// answer fakes the responses to the next requests with a key.
func answer(
	t *testing.T, c *embedded.Cluster, key kmsg.Key, times int, with func(kmsg.Request) kmsg.Response,
) *atomic.Int64 {
	answered := new(atomic.Int64)
	embeddedtest.Control(t, c.Fake(), key, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		if answered.Load() >= int64(times) {
			return nil, nil, false
		}
		answered.Add(1)
		return with(r), nil, true
	})
	return answered
}

func endTxn(code *kerr.Error) func(kmsg.Request) kmsg.Response {
	return func(r kmsg.Request) kmsg.Response {
		resp := r.ResponseKind().(*kmsg.EndTxnResponse)
		resp.ErrorCode = code.Code
		return resp
	}
}

func offsetCommit(code *kerr.Error) func(kmsg.Request) kmsg.Response {
	return func(r kmsg.Request) kmsg.Response {
		resp := r.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
		for _, t := range r.(*kmsg.TxnOffsetCommitRequest).Topics {
			answer := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				answer.Partitions = append(answer.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code.Code})
			}
			resp.Topics = append(resp.Topics, answer)
		}
		return resp
	}
}

func produce(code *kerr.Error) func(kmsg.Request) kmsg.Response {
	return func(r kmsg.Request) kmsg.Response {
		resp := r.ResponseKind().(*kmsg.ProduceResponse)
		for _, t := range r.(*kmsg.ProduceRequest).Topics {
			answer := kmsg.ProduceResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				answer.Partitions = append(answer.Partitions, kmsg.ProduceResponseTopicPartition{Partition: p.Partition, ErrorCode: code.Code})
			}
			resp.Topics = append(resp.Topics, answer)
		}
		return resp
	}
}

func initProducer(code *kerr.Error) func(kmsg.Request) kmsg.Response {
	return func(r kmsg.Request) kmsg.Response {
		resp := r.ResponseKind().(*kmsg.InitProducerIDResponse)
		resp.ErrorCode = code.Code
		return resp
	}
}

// A failure makes a request fail a number of times.
type failure struct {
	key   kmsg.Key
	times int
	with  func(kmsg.Request) kmsg.Response
}

// TestTriedAgain fails each transaction request except Produce. Each result
// must still appear once.
func TestTriedAgain(t *testing.T) {
	for name, f := range map[string]failure{
		"generation":            {kmsg.TxnOffsetCommit, 3, offsetCommit(kerr.IllegalGeneration)},
		"member":                {kmsg.TxnOffsetCommit, 1, offsetCommit(kerr.UnknownMemberID)},
		"not committed":         {kmsg.EndTxn, 1, endTxn(kerr.UnknownServerError)},
		"not committed thrice":  {kmsg.EndTxn, 3, endTxn(kerr.UnknownServerError)},
		"fenced by a time-out":  {kmsg.EndTxn, 1, endTxn(kerr.ProducerFenced)},
		"moved":                 {kmsg.EndTxn, 3, endTxn(kerr.NotCoordinator)},
		"group is being loaded": {kmsg.TxnOffsetCommit, 3, offsetCommit(kerr.CoordinatorLoadInProgress)},
	} {
		embeddedtest.RunVirtual(t, name, f.triedAgain)
	}
}

func TestWriteFails(t *testing.T) {
	embeddedtest.RunVirtual(t, "epoch", failure{kmsg.Produce, 1, produce(kerr.InvalidProducerEpoch)}.triedAgain)
	embeddedtest.RunVirtual(t, "not written", failure{kmsg.Produce, 2, produce(kerr.UnknownServerError)}.triedAgain)
	embeddedtest.RunVirtual(t, "refused for good", func(t *testing.T) {
		c := startCluster(t, 1, 10)
		answer(t, c, kmsg.Produce, 1<<30, produce(kerr.MessageTooLarge))
		err := start(t, config(c, "a"), copying).Result()
		if e, ok := errors.AsType[*transact.ProduceError](err); !ok || e.Topic != out || e.From.Topic != in || !errors.Is(err, sarama.ErrMessageSizeTooLarge) {
			t.Errorf("%v", err)
		}
		if n := committed(t, c, 1); n != 0 {
			t.Errorf("%d records are committed", n)
		}
	})
}

func (f failure) triedAgain(t *testing.T) {
	const records = 1000
	c := startCluster(t, 2, records)
	answered := answer(t, c, f.key, f.times, f.with)
	a := start(t, config(c, "a"), copying)
	waitCommitted(t, c, 2, 2*records)
	a.closes()
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: records, 1: records})
	if n := answered.Load(); n != int64(f.times) {
		t.Errorf("%d requests failed, want %d: the test tests nothing", n, f.times)
	}
}

// A commit that succeeds but returns an error must not be repeated.
func TestCommittedUnnoticed(t *testing.T) { embeddedtest.Virtual(t, testCommittedUnnoticed) }

func testCommittedUnnoticed(t *testing.T) {
	const records = 1000
	c := startCluster(t, 1, records)
	var requests atomic.Int64
	embeddedtest.Control(t, c.Fake(), kmsg.EndTxn, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		if requests.Add(1) != 1 {
			return nil, nil, false
		}
		own := *r.(*kmsg.EndTxnRequest)
		var err error
		c.Fake().SleepControl(func() { err = end(c, &own) })
		if err != nil {
			t.Error(err)
		}
		return endTxn(kerr.UnknownServerError)(r), nil, true
	})
	a := start(t, config(c, "a"), copying)
	waitCommitted(t, c, 1, records)
	a.closes()
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: records})
}

// end executes an EndTxn request.
func end(c *embedded.Cluster, r *kmsg.EndTxnRequest) error {
	client, err := sarama.NewClient(c.Addrs(), c.Config("end"))
	if err != nil {
		return err
	}
	defer client.Close()
	b, err := client.TransactionCoordinator(r.TransactionalID)
	if err != nil {
		return err
	}
	resp, err := b.EndTxn(&sarama.EndTxnRequest{Version: 3, TransactionalID: r.TransactionalID, ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch, TransactionResult: r.Commit})
	if err != nil || resp.Err == sarama.ErrNoError {
		return err
	}
	return resp.Err
}

// TestZombie silently removes a member that has buffered results. Its commit
// must be rejected. As a control, a commit without the member's identity must
// produce duplicates.
func TestZombie(t *testing.T) {
	for _, nameless := range []bool{false, true} {
		embeddedtest.RunVirtual(t, fmt.Sprintf("nameless=%v", nameless), func(t *testing.T) { zombie(t, nameless) })
	}
}

func zombie(t *testing.T, nameless bool) {
	const records = 100
	c := startCluster(t, 1, records)
	var deaf atomic.Bool
	var id sync.Map // a's member id
	c.Fake().ControlKey(int16(kmsg.Heartbeat), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		name := r.(*kmsg.HeartbeatRequest).MemberID
		if !strings.HasPrefix(name, "a-") {
			return nil, nil, false
		}
		id.Store("a", name)
		return r.ResponseKind(), nil, deaf.Load() // fake a successful heartbeat
	})
	c.Fake().ControlKey(int16(kmsg.ConsumerGroupHeartbeat), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		beat, response := r.(*kmsg.ConsumerGroupHeartbeatRequest), r.ResponseKind()
		response.(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch = beat.MemberEpoch
		first, _ := id.LoadOrStore("a", beat.MemberID)
		return response, nil, deaf.Load() && first == beat.MemberID && beat.MemberEpoch > 0
	})
	handled, resume := make(chan struct{}, 10), make(chan struct{})
	cfg := config(c, "a")
	cfg.Consumer.GroupProtocol = consumer.GroupProtocol(embeddedtest.Protocol(t))
	a, err := transact.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if nameless {
		a.Nameless()
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	ended := make(chan error, 1)
	go func() {
		ended <- a.Run(ctx, func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
			handled <- struct{}{}
			<-resume
			return copying(ctx, b, o)
		})
	}()
	<-handled
	embeddedtest.Eventually(t, "a's name", func() bool { _, ok := id.Load("a"); return ok })
	deaf.Store(true)
	name, _ := id.Load("a")
	putOut(t, c, name.(string))
	b := start(t, config(c, "b"), copying)
	waitCommitted(t, c, 1, records)
	close(resume)
	if nameless {
		embeddedtest.Eventually(t, "results that are there twice", func() bool { return len(read(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted)) >= 2*records })
	} else {
		embeddedtest.Eventually(t, "results that were aborted", func() bool { return len(read(t, c.Addrs(), c.Config("reader"), sarama.ReadUncommitted)) >= 2*records })
	}
	deaf.Store(false)
	embeddedtest.Eventually(t, "a hears of it", func() bool { return len(a.Consumer().Owned()) == 0 })
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("a: Run returned %v", err)
	}
	b.closes()
	if !nameless {
		once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: records})
	}
}

// putOut removes a member from the group.
func putOut(t *testing.T, c *embedded.Cluster, member string) {
	t.Helper()
	if embeddedtest.Protocol(t) != "" { // kfake's LeaveGroup knows only classic members
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...),
			kgo.Dialer(func(_ context.Context, network, addr string) (net.Conn, error) {
				return embeddedtest.Dialer{}.Dial(network, addr)
			}))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		leave := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		leave.Group = "group"
		leave.MemberID = member
		leave.MemberEpoch = -1
		if response, err := leave.RequestWith(t.Context(), client); err != nil || response.ErrorCode != 0 {
			t.Fatal(response, err)
		}
		return
	}
	client, err := sarama.NewClient(c.Addrs(), c.Config("put-out"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	b, err := client.Coordinator("group")
	if err != nil {
		t.Fatal(err)
	}
	resp, err := b.LeaveGroup(&sarama.LeaveGroupRequest{Version: 4, GroupId: "group", Members: []sarama.MemberIdentity{{MemberId: member}}})
	if err != nil || resp.Err != sarama.ErrNoError {
		t.Fatal(err, resp)
	}
}

// A partition revoked while commits fail is reported as lost, and its results
// stay invisible.
func TestGoesUncommitted(t *testing.T) { embeddedtest.Virtual(t, testGoesUncommitted) }

func testGoesUncommitted(t *testing.T) {
	c := startCluster(t, 1, 100)
	answered := answer(t, c, kmsg.EndTxn, 1<<30, endTxn(kerr.CoordinatorLoadInProgress))
	cfg := config(c, "a")
	cfg.Consumer.RevokeTimeout, cfg.Consumer.CloseTimeout = time.Second, 15*time.Second
	a := start(t, cfg, copying)
	embeddedtest.Eventually(t, "a commit that fails", func() bool { return answered.Load() > 0 })
	a.Stop()
	if err := a.Result(); !errors.As(err, new(*callbacks.CommitError)) {
		t.Errorf("Run returned %v, want a CommitError", err)
	}
	if got := a.noted(); !slices.Equal(got, []string{"assign 1", "lost(failed) 1"}) {
		t.Errorf("callbacks %q", got)
	}
	if n := committed(t, c, 1); n != 0 {
		t.Errorf("%d records are committed", n)
	}
}

// TestCannotBegin covers brokers that reject the first producer.
func TestCannotBegin(t *testing.T) {
	embeddedtest.RunVirtual(t, "unauthorised", func(t *testing.T) {
		c := startCluster(t, 1, 1)
		answer(t, c, kmsg.InitProducerID, 1, initProducer(kerr.TransactionalIDAuthorizationFailed))
		if err := start(t, config(c, "a"), copying).Result(); !errors.Is(err, transact.ErrUnauthorized) {
			t.Errorf("%v", err)
		}
	})
	embeddedtest.RunVirtual(t, "time-out", func(t *testing.T) {
		c := embeddedtest.Start(t, embedded.Options{Fake: []kfake.Opt{kfake.BrokerConfigs(map[string]string{"transaction.max.timeout.ms": "5000"})}})
		if err := start(t, config(c, "a"), copying).Result(); !errors.Is(err, transact.ErrTransactionTimeout) {
			t.Errorf("%v", err)
		}
	})
	embeddedtest.RunVirtual(t, "old", func(t *testing.T) {
		c := embeddedtest.Start(t, embedded.Options{Fake: []kfake.Opt{kfake.MaxVersions(kversion.V2_4_0())}})
		if err := start(t, config(c, "a"), copying).Result(); !errors.Is(err, transact.ErrOldBrokers) {
			t.Errorf("%v", err)
		}
	})
	embeddedtest.RunVirtual(t, "nobody", func(t *testing.T) {
		c := startCluster(t, 1, 1)
		cfg := config(c, "a")
		cfg.Consumer.Brokers = []string{embeddedtest.Nobody(t)}
		if err := start(t, cfg, copying).Result(); err == nil ||
			!strings.Contains(err.Error(), cfg.Consumer.Brokers[0]) {
			t.Errorf("%v", err)
		}
	})
	embeddedtest.RunVirtual(t, "silent", func(t *testing.T) {
		c := startCluster(t, 1, 1)
		cfg := config(c, "a")
		cfg.Consumer.Brokers = []string{embeddedtest.Silent(t)}
		a := start(t, cfg, copying)
		a.Stop()
		if err := a.Result(); err != nil {
			t.Errorf("%v", err)
		}
	})
}

// TestCannotWrite covers records that are rejected before they are sent.
func TestCannotWrite(t *testing.T) {
	for name, m := range map[string]*sarama.ProducerMessage{
		"too large": {Topic: out, Value: sarama.ByteEncoder(make([]byte, 2<<20))},
		"no topic":  {Value: sarama.StringEncoder("x")},
		"encoder":   {Topic: out, Key: failing{}},
		"nil":       nil,
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := startCluster(t, 1, 10)
			err := start(t, config(c, "a"), func(_ context.Context, b *consumer.Batch, o *transact.Output) error {
				return o.Produce(produced(&b.Messages[0]), m)
			}).Result()
			if _, ok := errors.AsType[*transact.ProduceError](err); !ok {
				t.Errorf("%v", err)
			}
			if _, ok := errors.AsType[*consumer.HandlerError](err); !ok {
				t.Errorf("%v", err)
			}
			if n := committed(t, c, 1); n != 0 {
				t.Errorf("%d records are committed", n)
			}
		})
	}
}

type failing struct{}

func (failing) Encode() ([]byte, error) { return nil, errOnPurpose }
func (failing) Length() int             { return 1 }
