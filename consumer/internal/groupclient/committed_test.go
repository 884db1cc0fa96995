package groupclient_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func parts(topic string, n int32) []strategy.TopicPartition {
	list := make([]strategy.TopicPartition, n)
	for i := range list {
		list[i] = strategy.TopicPartition{Topic: topic, Partition: int32(i)}
	}
	return list
}

// stored returns the client of a group that has committed offset 7 for orders-0
// and 9 for orders-1.
func stored(t *testing.T, c *embedded.Cluster) *groupclient.Client {
	t.Helper()
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	r := ask[wire.CommitReply](t, l, arrived, offsets(2, node, wire.Commit{Group: "billing", Generation: -1, Offsets: []wire.Offset{at("orders", 0, 7), at("orders", 1, 9)}}))
	if r.Codes[0] != wire.None || r.Codes[1] != wire.None {
		t.Fatalf("commit: %v", r.Codes)
	}
	locate(t, l, arrived) // drops the early connection, so that a fetch looks up the coordinator itself
	return l
}

// Transient errors are retried.
func TestCommittedRetries(t *testing.T) {
	// With an open connection, only a refusal leads to a lookup.
	afterAMove := func(inLookup func(*testing.T, *kfake.Cluster)) func(*testing.T, *kfake.Cluster) {
		return func(t *testing.T, c *kfake.Cluster) {
			fault(kmsg.OffsetFetch, kerr.NotCoordinator)(t, c)
			inLookup(t, c)
		}
	}
	hangUp := func(key kmsg.Key) func(*testing.T, *kfake.Cluster) {
		return func(t *testing.T, c *kfake.Cluster) {
			for range 3 {
				embeddedtest.Control(t, c, key, func(kmsg.Request) (kmsg.Response, error, bool) {
					return nil, context.Canceled, true
				})
			}
		}
	}
	for _, test := range []struct {
		name  string
		fault func(*testing.T, *kfake.Cluster)
	}{
		{"nothing", func(*testing.T, *kfake.Cluster) {}},
		{"no coordinator", afterAMove(fault(kmsg.FindCoordinator, kerr.CoordinatorNotAvailable))},
		{"not coordinator", fault(kmsg.OffsetFetch, kerr.NotCoordinator)},
		{"loading", fault(kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress)},
		{"unstable", func(t *testing.T, c *kfake.Cluster) {
			embeddedtest.Inject(t, c, kfake.Fault{
				Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "orders", Partitions: []int32{1},
				Err: kerr.UnstableOffsetCommit, Count: 3,
			})
		}},
		{"connection closed", hangUp(kmsg.OffsetFetch)},
		{"connection closed to whom is asked first", afterAMove(hangUp(kmsg.FindCoordinator))},
		{"coordinator moved", func(_ *testing.T, c *kfake.Cluster) { c.RehashCoordinators() }},
		{"an answer lacks a partition", func(t *testing.T, c *kfake.Cluster) {
			embeddedtest.Control(t, c, kmsg.OffsetFetch, func(r kmsg.Request) (kmsg.Response, error, bool) {
				return r.ResponseKind(), nil, true
			})
		}},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := start(t, 3)
			l := stored(t, c)
			for range 2 { // the first call opens a connection, and the second starts with an open connection
				test.fault(t, c.Fake())
				found, err := l.Committed(t.Context(), parts("orders", 3))
				if err != nil || len(found) != 2 || found[parts("orders", 2)[0]].Offset != 7 || found[parts("orders", 2)[1]].Offset != 9 {
					t.Errorf("committed: %v, %v", found, err)
				}
			}
		})
	}
}

// Committed sets RequireStable, so that it waits for open transactions.
func TestCommittedIsStable(t *testing.T) { embeddedtest.Virtual(t, testCommittedIsStable) }

func testCommittedIsStable(t *testing.T) {
	c := start(t, 1)
	l := stored(t, c)
	stable := make(chan bool, 10)
	c.Fake().ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		stable <- r.(*kmsg.OffsetFetchRequest).RequireStable
		return nil, nil, false
	})
	if _, err := l.Committed(t.Context(), parts("orders", 1)); err != nil {
		t.Error(err)
	}
	if !<-stable {
		t.Error("offsets that may change are asked for")
	}
}

// CommittedSoFar does not wait for transactions, and does not block Committed.
func TestCommittedSoFar(t *testing.T) { embeddedtest.Virtual(t, testCommittedSoFar) }

func testCommittedSoFar(t *testing.T) {
	c := start(t, 1)
	l := stored(t, c)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	// The broker responds only after the call has returned, so that the
	// response cannot race with the cancellation.
	held, release := context.WithCancel(t.Context())
	defer release()
	hangs := make(chan struct{})
	var done atomic.Bool
	c.Fake().ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if r.(*kmsg.OffsetFetchRequest).RequireStable || done.Load() {
			return nil, nil, false
		}
		select {
		case <-hangs:
			t.Error("asked again, while it waits")
		default:
			close(hangs)
		}
		c.Fake().SleepControl(func() { <-held.Done() })
		return nil, nil, false
	})
	result := make(chan error, 1)
	go func() {
		_, err := l.CommittedSoFar(ctx, parts("orders", 2))
		result <- err
	}()
	select {
	case <-hangs:
	case err := <-result:
		t.Fatalf("it has not asked without waiting for transactions: %v", err)
	}
	if found, err := l.Committed(t.Context(), parts("orders", 2)); err != nil || len(found) != 2 {
		t.Errorf("while it waits: %v, %v", found, err)
	}
	done.Store(true)
	cancel()
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	release()
	if found, err := l.CommittedSoFar(t.Context(), parts("orders", 3)); err != nil || len(found) != 2 || found[parts("orders", 2)[1]].Offset != 9 {
		t.Errorf("so far: %v, %v", found, err)
	}
}

// If the coordinator does not know a partition, only that partition gets an
// error. The client must not treat it as a partition without a committed
// offset.
func TestCommittedUnknownPartition(t *testing.T) {
	embeddedtest.Virtual(t, testCommittedUnknownPartition)
}

func testCommittedUnknownPartition(t *testing.T) {
	c := start(t, 1)
	l := stored(t, c)
	embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "orders", Partitions: []int32{1}, Err: kerr.UnknownTopicOrPartition,
	})
	found, err := l.Committed(t.Context(), parts("orders", 3))
	if r, ok := errors.AsType[*groupclient.Refusal](err); !ok || len(r.Partitions) != 1 || len(found) != 1 {
		t.Errorf("committed: %v, %v", found, err)
	}
	if found, err := l.Committed(t.Context(), nil); err != nil || len(found) != 0 {
		t.Errorf("of nothing: %v, %v", found, err)
	}
}

// An authorisation error is returned immediately, and names the missing ACL.
func TestCommittedDenied(t *testing.T) { embeddedtest.Virtual(t, testCommittedDenied) }

func testCommittedDenied(t *testing.T) {
	c := start(t, 1)
	l := stored(t, c)
	for _, test := range []struct {
		fault kfake.Fault
		want  error
		text  string
	}{
		{kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.GroupAuthorizationFailed}, sarama.ErrGroupAuthorizationFailed, "Read on Group billing"},
		{kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.GroupAuthorizationFailed}, sarama.ErrGroupAuthorizationFailed, "Read on Group billing"},
	} {
		embeddedtest.Inject(t, c.Fake(), test.fault)
		if _, err := l.Committed(t.Context(), parts("orders", 3)); !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.text) {
			t.Errorf("%v: %v", test.want, err)
		}
	}
}

// An error for one topic does not withhold the offsets of others.
func TestCommittedRefused(t *testing.T) { embeddedtest.Virtual(t, testCommittedRefused) }

func testCommittedRefused(t *testing.T) {
	c := start(t, 1)
	l := stored(t, c)
	fault := embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "orders", Partitions: []int32{1},
		Err: kerr.TopicAuthorizationFailed, Count: -1,
	})
	list := parts("orders", 3)
	type offsets = map[strategy.TopicPartition]groupclient.Offset
	type fetch = func(context.Context, []strategy.TopicPartition) (offsets, error)
	for _, ask := range []fetch{l.Committed, l.CommittedSoFar} {
		found, err := ask(t.Context(), list)
		r, ok := errors.AsType[*groupclient.Refusal](err)
		if !ok || len(r.Partitions) != 1 || r.Partitions[list[1]] == nil || !errors.Is(err, sarama.ErrTopicAuthorizationFailed) ||
			!strings.Contains(err.Error(), "orders-1") || !strings.Contains(err.Error(), "Read on Topic") {
			t.Errorf("refused: %v", err)
		}
		if len(found) != 1 || found[list[0]].Offset != 7 {
			t.Errorf("beside that there is %v", found)
		}
	}
	fault.Remove()
	if found, err := l.Committed(t.Context(), list); err != nil || len(found) != 2 {
		t.Errorf("when it is not refused any more: %v, %v", found, err)
	}
}

// A cancelled call reports what it was waiting for and why it ended, even if it
// was queued behind another call.
func TestCommittedEnds(t *testing.T) { embeddedtest.Virtual(t, testCommittedEnds) }

func testCommittedEnds(t *testing.T) {
	c := start(t, 1)
	l := stored(t, c)
	embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: 1,
	})
	enough := errors.New("enough")
	call := func(when <-chan struct{}) error {
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		go func() {
			<-when
			cancel(enough)
		}()
		_, err := l.Committed(ctx, parts("orders", 2))
		if !errors.Is(err, enough) || !errors.Is(err, groupclient.ErrUnanswered) {
			t.Errorf("the error is %v", err)
		}
		return err
	}
	came := make(chan struct{}, 1)
	c.Fake().ControlKey(int16(kmsg.OffsetFetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		embeddedtest.Control(t, c.Fake(), kmsg.OffsetFetch, func(kmsg.Request) (kmsg.Response, error, bool) {
			came <- struct{}{}
			return nil, nil, true
		})
		c.Fake().DropControl()
		return nil, nil, false
	})
	first := make(chan error)
	behind := make(chan struct{})
	when := make(chan struct{})
	go func() { first <- call(when) }()
	<-came
	close(behind)
	call(behind)
	close(when)
	if err := <-first; !errors.Is(err, sarama.ErrOffsetsLoadInProgress) || !strings.Contains(err.Error(), "2 partitions") {
		t.Errorf("the error is %v", err)
	}
}

// Twenty thousand partitions are fetched in one request.
func TestCommittedMany(t *testing.T) { embeddedtest.Virtual(t, testCommittedMany) }

func testCommittedMany(t *testing.T) {
	c := start(t, 1)
	if err := c.Create(t.Context(), embedded.Topic{Name: "many", Partitions: 20_000}); err != nil {
		t.Fatal(err)
	}
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	all := parts("many", 20_000)
	commit := wire.Commit{Group: "billing", Generation: -1}
	for _, p := range all {
		commit.Offsets = append(commit.Offsets, at(p.Topic, p.Partition, int64(p.Partition)))
	}
	ask[wire.CommitReply](t, l, arrived, offsets(2, node, commit))
	requests := embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetFetch}, Observe: true, TopLevel: true, Count: -1,
	})
	found, err := l.Committed(t.Context(), all)
	if err != nil || len(found) != len(all) || found[all[19_999]].Offset != 19_999 {
		t.Errorf("%d are committed: %v", len(found), err)
	}
	if n := requests.Hits(); n != 1 {
		t.Errorf("%d requests", n)
	}
}
