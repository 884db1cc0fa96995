package consumer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// stalling returns a configuration in which only a fetch restart recovers from
// a silent broker.
func stalling(cluster *embedded.Cluster) (consumer.Config, *faultnet.Proxy) {
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Sarama = sarama.NewConfig()
	cfg.Sarama.Consumer.MaxWaitTime = 50 * time.Millisecond
	cfg.StalledAfter = 500 * time.Millisecond
	return cfg, faultnet.Through(cfg.Sarama)
}

// A broker stops responding, but its connections stay open.
func TestStalledReadingIsBegunAnew(t *testing.T) {
	for _, handler := range []string{"ours", "Sarama's"} {
		embeddedtest.RunVirtual(t, handler, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg, net := stalling(cluster)
			var a *member
			if handler == "ours" {
				a = start(t, "a", cfg, nil)
			} else {
				s := saramaHandlerNew(t, "a", cfg)
				s.start()
				a = s.member
			}
			a.WaitRecords(10)
			net.Mute(false)
			for p := range int32(2) {
				embeddedtest.Produce(t, cluster, "orders", p, 5)
			}
			a.WaitRecords(20)
			inOrder(t, a.Handled())
			a.Sees("the restart", func(e consumer.Event) bool {
				r, ok := e.(consumer.FetchRestarted)
				return ok && r.Partition.Topic == "orders" && r.Next == 5 && r.For >= cfg.StalledAfter
			})
			a.BecomesReady()
			a.closes()
			if n := len(a.Handled()); n != 20 {
				t.Errorf("%d records were handled; want 20", n)
			}
		})
	}
}

func TestReadyStalled(t *testing.T) { embeddedtest.Virtual(t, testReadyStalled) }

func testReadyStalled(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
	cfg, net := stalling(cluster)
	a := start(t, "a", cfg, nil)
	a.WaitRecords(5)
	if err := a.Ready(); err != nil {
		t.Error(err)
	}
	net.Mute(true)
	a.Sees("the restart", func(e consumer.Event) bool { _, ok := e.(consumer.FetchRestarted); return ok })
	if err := a.Ready(); err == nil || !strings.Contains(err.Error(), "orders-0 is stalled") {
		t.Errorf("ready: %v", err)
	}
	a.closes()
}

// A slow handler fills the buffer and so stops fetching. That does not count as
// a stall.
func TestFullIsNotStalled(t *testing.T) { embeddedtest.Virtual(t, testFullIsNotStalled) }

func testFullIsNotStalled(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{50}})
	cfg, _ := stalling(cluster)
	cfg.StalledAfter, cfg.PartitionBuffer = 100*time.Millisecond, 1
	release := make(chan struct{})
	a := start(t, "a", cfg, blocking(release))
	a.polls("its buffer to be full", func() bool {
		list := a.Stats().Partitions
		return len(list) == 1 && list[0].Buffered >= cfg.PartitionBuffer
	})
	restarts := func() (n int) {
		a.Mu.Lock()
		defer a.Mu.Unlock()
		for _, e := range a.Events {
			if _, ok := e.(consumer.FetchRestarted); ok {
				n++
			}
		}
		return n
	}
	before := restarts() // on a busy machine the first record may take long
	time.Sleep(5 * cfg.StalledAfter)
	if err := a.Ready(); err != nil {
		t.Error(err)
	}
	if now := restarts(); now > before {
		t.Errorf("it was begun anew %d times", now-before)
	}
	close(release)
	a.WaitRecords(50)
}
