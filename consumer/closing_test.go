package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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

// Every commit fails until CloseTimeout expires. Close must return ErrUnclean,
// whichever shutdown step notices the timeout first.
func TestCloseSaysWhatItGaveUp(t *testing.T) { embeddedtest.Virtual(t, testCloseSaysWhatItGaveUp) }

func testCloseSaysWhatItGaveUp(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
	cluster.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
	for i := range 8 {
		cfg := config(cluster.Addrs(), fmt.Sprint("g", i), "orders")
		cfg.CloseTimeout = 150 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		if err := a.close(); !errors.Is(err, consumer.ErrUnclean) {
			t.Errorf("Close returned %v", err)
		}
	}
}

// A handler delays shutdown while a fetch is waiting. Closing the member's own
// connections must not be reported as a failure.
func TestCloseIsNoTrouble(t *testing.T) { embeddedtest.Virtual(t, testCloseIsNoTrouble) }

func testCloseIsNoTrouble(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.RevokeTimeout = 50 * time.Millisecond
	var logged logged
	cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	entered, release := make(chan struct{}, 2), make(chan struct{})
	a := start(t, "a", cfg, func(context.Context, *consumer.Message) error {
		entered <- struct{}{}
		<-release
		return nil
	})
	<-entered
	<-entered
	if err := a.close(); !errors.Is(err, consumer.ErrUnclean) {
		t.Error(err)
	}
	close(release)
	a.Mu.Lock()
	defer a.Mu.Unlock()
	for _, e := range a.Events {
		switch e.(type) {
		case consumer.BrokerTrouble, consumer.ReadTrouble:
			t.Errorf("%T %+v", e, e)
		}
	}
	if strings.Contains(logged.String(), "cannot be read") {
		t.Error(logged.String())
	}
}

// A handler calls Close from a deep call stack.
func TestCloseInDepth(t *testing.T) { embeddedtest.Virtual(t, testCloseInDepth) }

func testCloseInDepth(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	var a *member
	var deep func(left int) error
	deep = func(left int) error {
		if left > 0 {
			return deep(left - 1)
		}
		return a.Close()
	}
	a = newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
	a.run(func(context.Context, *consumer.Message) error { return deep(1000) })
	if err := a.Result(); err != nil {
		t.Error(err)
	}
}
