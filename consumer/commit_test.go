package consumer_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A failed commit is reported, and is retried even if no further record
// arrives.
func TestCommitFails(t *testing.T) { embeddedtest.Virtual(t, testCommitFails) }

func testCommitFails(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
	var tries atomic.Int32
	cluster.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: -1, When: func(r kmsg.Request) bool {
		return r.(*kmsg.OffsetCommitRequest).Topics[0].Partitions[0].Offset == 5 && tries.Add(1) == 1
	}})
	a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
	a.Sees("the failure", func(e consumer.Event) bool {
		c, ok := e.(consumer.CommitFailed)
		if !ok {
			return false
		}
		var failed *callbacks.CommitError
		return errors.As(c.Err, &failed) && failed.Failed[strategy.TopicPartition{Topic: "orders"}] != nil
	})
	a.polls("the commit", func() bool { s := a.Stats().Partitions; return len(s) == 1 && s[0].Committed == 5 })
	if err := a.close(); err != nil {
		t.Error(err)
	}
}

// A member starts at the end of an idle partition and commits that offset, so
// that the next owner does not start later.
func TestStartIsCommitted(t *testing.T) { embeddedtest.Virtual(t, testStartIsCommitted) }

func testStartIsCommitted(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Start.From = callbacks.FromLatest
	a := start(t, "a", cfg, nil)
	a.polls("the end", func() bool { s := a.Stats().Partitions; return len(s) == 1 && s[0].End == 5 })
	if err := a.close(); err != nil {
		t.Error(err)
	}
	if offset, _ := stored(t, cluster.Addrs(), "g", "orders", 0); offset != 5 {
		t.Errorf("committed is %d, want 5", offset)
	}
}

// TestCommitOfOwnMessages commits messages that did not come from a consumer.
func TestCommitOfOwnMessages(t *testing.T) {
	for name, m := range map[string]*consumer.Message{"made of Sarama's": consumer.MessageOf(&sarama.ConsumerMessage{Topic: "orders"}), "made by hand": {Offset: 3}} {
		if err := m.Commit(t.Context()); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
