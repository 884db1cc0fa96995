//go:build kafka

package realbrokers_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// TestKafkaOffsetsFollowerKilled kills a broker that only replicates the
// group's offsets. Commits then wait until the controller has fenced it.
func TestKafkaOffsetsFollowerKilled(t *testing.T) {
	const topic = "follower-killed"
	c := startKafka(t, kafkatest.Config{Brokers: 3, Properties: map[string]string{"broker.session.timeout.ms": "9000"}})
	coordinator := c.coordinator(t, topic)
	c.place(t, topic, []int32{coordinator})
	forward := func(x *faultnet.Exchange) { x.Forward() }
	readsDespiteSlowCommits(t, c, topic, forward, func() { c.Kill(int(coordinator+1) % 3) })
}

// commitStalls is like [TestKafkaOffsetsFollowerKilled], on one broker: the
// network swallows the commits.
func commitStalls(t *testing.T, c *realCluster) {
	const topic = "stalled-commit"
	c.Create(t, topic, 1)
	readsDespiteSlowCommits(t, c, topic, func(x *faultnet.Exchange) { x.Wait(time.Hour) }, func() {})
}

// readsDespiteSlowCommits checks that a member delivers records before any slow
// commit ends. Its application has not committed yet, so any commit is the
// member's own. It calls fault once the member has its partition, and passes
// each commit to hold after that. hold must block until the commit has a
// response or the member gives it up.
func readsDespiteSlowCommits(t *testing.T, c *realCluster, topic string, hold func(*faultnet.Exchange), fault func()) {
	const (
		records = 10
		quiet   = 4 * time.Second // how long the member gets to send a commit
	)
	c.produce(t, topic, 0, records)
	earlier := start(t, "earlier", c.config(topic, topic), nil)
	c.waitCommitted(t, topic, topic, 1)
	earlier.Closes()

	cfg := named(c, "manual", topic, topic)
	cfg.Commits = consumer.CommitManual
	cfg.CloseTimeout = time.Second // the fault may outlast the test
	faulty, sent := make(chan struct{}), make(chan struct{})
	noteSent := sync.OnceFunc(func() { close(sent) })
	var ended atomic.Int32
	faultnet.Through(cfg.Sarama).SetEdit(func(x *faultnet.Exchange) {
		if x.Request.Key() != kmsg.OffsetCommit.Int16() {
			return
		}
		select {
		case <-faulty:
			noteSent()
			hold(x)
			ended.Add(1)
		case <-x.Closed():
		}
	})
	m := start(t, "manual", cfg, nil)
	m.WaitOwned(1)
	fault()
	close(faulty)
	select {
	case <-sent:
	case <-time.After(quiet):
	}

	c.produce(t, topic, 0, records)
	m.WaitRecords(records)
	if n := ended.Load(); n != 0 {
		t.Errorf("slow commits that ended before the records arrived = %d, want 0", n)
	}
}
