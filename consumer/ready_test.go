package consumer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// blocking returns a handler that blocks until release is closed or its context
// ends.
func blocking(release <-chan struct{}) consumer.Handler {
	return func(ctx context.Context, _ *consumer.Message) error {
		select {
		case <-release:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
}

// notReady checks that Ready fails with the given reason.
func (m *member) notReady(why string) {
	m.T.Helper()
	if err := m.Ready(); err == nil || !strings.Contains(err.Error(), why) {
		m.T.Errorf("ready: %v; want %q", err, why)
	}
}

// hold delays the responses to one kind of request until release is closed.
func hold(fake *kfake.Cluster, key kmsg.Key) (entered chan struct{}, release chan struct{}) {
	entered, release = make(chan struct{}, 1000), make(chan struct{})
	fake.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
		select {
		case <-release:
		default:
			fake.KeepControl()
			entered <- struct{}{}
			fake.SleepControl(func() { <-release })
		}
		return nil, nil, false
	})
	return entered, release
}

func TestReadyOnlyWhileItRuns(t *testing.T) { embeddedtest.Virtual(t, testReadyOnlyWhileItRuns) }

func testReadyOnlyWhileItRuns(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
	m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
	if err := m.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
		t.Errorf("before Run: %v", err)
	}
	entered, release := hold(cluster.Fake(), keyFor(t, kmsg.JoinGroup))
	m.run(nil)
	<-entered
	m.notReady("has not joined the group yet")
	close(release)
	m.WaitOwned(1)
	m.BecomesReady()
	m.closes()
	if err := m.Ready(); !errors.Is(err, consumer.ErrNotRunning) {
		t.Errorf("after Run: %v", err)
	}
}

func TestReadyFenced(t *testing.T) { embeddedtest.Virtual(t, testReadyFenced) }

func testReadyFenced(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.InstanceID = "one"
	m := start(t, "a", cfg, nil)
	m.WaitOwned(1)
	m.BecomesReady()
	cluster.Fake().Fault(kfake.Fault{Keys: heartbeats, Err: kerr.FencedInstanceID})
	if err := m.Result(); !errors.Is(err, consumer.ErrFenced) {
		t.Errorf("Run returned %v", err)
	}
	if err := m.Ready(); !errors.Is(err, consumer.ErrFenced) || !errors.Is(err, consumer.ErrNotRunning) {
		t.Errorf("ready: %v", err)
	}
}

// A member that was removed from its group is not ready until it rejoins.
func TestReadyExpired(t *testing.T) { embeddedtest.Virtual(t, testReadyExpired) }

func testReadyExpired(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.RebalanceTimeout = time.Second // the group waits this long for the old member id
	m := start(t, "a", cfg, nil)
	m.WaitOwned(1)
	m.BecomesReady()
	entered, release := hold(cluster.Fake(), kmsg.JoinGroup)
	cluster.Fake().Fault(kfake.Fault{Keys: heartbeats, Err: kerr.UnknownMemberID})
	m.Wait("the loss", func() bool { return len(m.Log) > 1 && m.Log[1] == "lost(expired) orders-0" })
	<-entered
	m.notReady("removed from the group")
	close(release)
	m.WaitOwned(1)
	m.BecomesReady()
}

// A slow handler delays shutdown.
func TestReadyWhileClosing(t *testing.T) { embeddedtest.Virtual(t, testReadyWhileClosing) }

func testReadyWhileClosing(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	entered, release := make(chan struct{}), make(chan struct{})
	m := start(t, "a", config(cluster.Addrs(), "g", "orders"), func(context.Context, *consumer.Message) error {
		close(entered)
		<-release
		return nil
	})
	<-entered
	m.Stop()
	m.polls("to be ending", func() bool { return m.Ready() != nil })
	m.notReady("shutting down")
	close(release)
	m.closes()
}

// A member is not ready while it subscribes to a deleted topic.
func TestReadyAfterADeletion(t *testing.T) { embeddedtest.Virtual(t, testReadyAfterADeletion) }

func testReadyAfterADeletion(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1}, embedded.Topic{Name: "gone", Partitions: 1})
	m := start(t, "a", config(cluster.Addrs(), "g", "orders", "gone"), nil)
	m.WaitOwned(2)
	deleteTopic(t, cluster, "gone")
	m.Sees("the trouble", func(e consumer.Event) bool { // A fetch or a metadata refresh may notice the deletion first.
		r, ok := e.(consumer.ReadTrouble)
		_, missing := e.(consumer.TopicMissing)
		return missing || ok && r.Partition.Topic == "gone" && r.Err != nil
	})
	m.WaitOwned(1)
	m.notReady("topic gone does not exist")
	if err := m.Subscribe([]string{"orders"}, consumer.Pattern{}); err != nil {
		t.Fatal(err)
	}
	m.BecomesReady()
}
