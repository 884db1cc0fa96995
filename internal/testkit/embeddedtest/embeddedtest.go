// Package embeddedtest has helpers for tests that use an embedded cluster:
// starting the cluster and waiting for conditions.
package embeddedtest

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// Patience bounds each wait for an expected event. Such waits take
// milliseconds, unless the machine is very busy.
const Patience = 30 * time.Second

// Main runs the tests of a package and fails if they leave goroutines behind.
func Main(m *testing.M) {
	SettleProducers()
	code := m.Run()
	ignored := slices.Concat(left, []goleak.Option{
		// All Sarama clients of a process share this goroutine.
		goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"),
		// This goroutine blocks forever if kfake is closed just as a request
		// enters SleepControl.
		goleak.IgnoreAnyFunction("github.com/twmb/franz-go/pkg/kfake.(*Cluster).beginSleptControl"),
		// If two requests are asleep when kfake is closed, one waits forever
		// for a lock.
		goleak.IgnoreAnyFunction("github.com/twmb/franz-go/pkg/kfake.(*Cluster).runControl.func1"),
		// After repeated errors, Sarama's producer leaves this goroutine
		// sleeping for 10 s.
		goleak.IgnoreAnyFunction("github.com/eapache/go-resiliency/breaker.(*Breaker).timer"),
		// kfake's main loop can miss Close while it wakes a request. A cluster
		// that was never closed is still detected by its listener goroutines.
		goleak.IgnoreTopFunction("github.com/twmb/franz-go/pkg/kfake.(*Cluster).run"),
	})
	if err := goleak.Find(ignored...); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// left lists the goroutines that the leak check ignores.
var left []goleak.Option

// Leave lets a test leak goroutines that cannot be stopped, such as Sarama's
// while a broker throttles it.
func Leave(t testing.TB) {
	t.Cleanup(func() { left = append(left, goleak.IgnoreCurrent()) })
}

// Throttled prepares a test in which a broker throttles Sarama indefinitely.
// Throttled requests are abandoned quickly, and their goroutines may leak. The
// test must not be parallel.
func Throttled(t testing.TB) {
	Leave(t)
	conn.SetGrace(50 * time.Millisecond)
	t.Cleanup(func() { conn.SetGrace(0) })
}

// OnNetwork adds the in-memory network to the options if the test runs on
// virtual time. Otherwise it returns them unchanged.
func OnNetwork(t testing.TB, o embedded.Options) embedded.Options {
	if isVirtual(t) {
		if o.Listen == nil {
			o.Listen = ListenInMemory
		}
		o.Dialer = Dialer{}
	}
	return o
}

// Start starts a cluster with the given topics. The cluster is closed when the
// test ends.
func Start(t testing.TB, o embedded.Options, topics ...embedded.Topic) *embedded.Cluster {
	t.Helper()
	c, err := embedded.Start(t.Context(), OnNetwork(t, o))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if isVirtual(t) {
			// Let delayed requests finish. Closing kfake during such a request
			// can leave a goroutine waiting for a mutex, which stops virtual
			// time.
			time.Sleep(2 * time.Second)
		}
		c.Close()
	})
	if err := c.Create(t.Context(), topics...); err != nil {
		t.Fatal(err)
	}
	return c
}

// Produce appends records to a partition.
func Produce(t testing.TB, c *embedded.Cluster, topic string, partition int32, records int) {
	t.Helper()
	if err := c.Produce(t.Context(), topic, partition, records); err != nil {
		t.Error(err)
	}
}

// Send writes messages one at a time, each to the partition that it names.
func Send(t testing.TB, addrs []string, conf *sarama.Config, messages ...*sarama.ProducerMessage) {
	t.Helper()
	own := *conf
	own.Producer.Partitioner, own.Producer.Return.Successes = sarama.NewManualPartitioner, true
	producer, err := sarama.NewAsyncProducer(addrs, &own)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = producer.Close() }() // no message is in flight
	for _, m := range messages {
		producer.Input() <- m
		select {
		case <-producer.Successes():
		case err := <-producer.Errors():
			t.Fatal(err)
		}
	}
}

// Move makes another broker the leader of a partition.
func Move(t testing.TB, c *embedded.Cluster, topic string, partition, to int32) {
	t.Helper()
	if err := c.Fake().MoveTopicPartition(topic, partition, to); err != nil {
		t.Error(err)
	}
}

// Admin returns an admin client, which is closed when the test ends.
func Admin(t testing.TB, c *embedded.Cluster) sarama.ClusterAdmin {
	t.Helper()
	admin, err := sarama.NewClusterAdmin(c.Addrs(), c.Config("admin"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Close() })
	return admin
}

// Eventually waits for a condition.
func Eventually(t testing.TB, what string, is func() bool) {
	t.Helper()
	if !poll.Within(Patience, 2*time.Millisecond, is) {
		t.Fatalf("it does not happen: %s", what)
	}
}

// Silent returns an address that accepts connections and never responds.
func Silent(t testing.TB) string {
	t.Helper()
	return Listen(t).Addr().String()
}

// Nobody returns an address that refuses connections. The address is the local
// end of a connection that stays open for the whole test. A closed port would
// be unsafe, because another process could reuse it.
func Nobody(t testing.TB) string {
	t.Helper()
	if isVirtual(t) {
		return newServerAddr().String()
	}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	c, err := dialer.Dial("tcp", Silent(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c.LocalAddr().String()
}

// Transact writes records to partition 0 of a topic, in a transaction that it
// leaves open. The returned producer is closed when the test ends.
func Transact(t testing.TB, addrs []string, conf *sarama.Config, id, topic string, records int) sarama.AsyncProducer {
	t.Helper()
	own := *conf
	own.Producer.Partitioner, own.Producer.Return.Successes = sarama.NewManualPartitioner, true
	own.Producer.Transaction.ID, own.Producer.Idempotent = id, true
	own.Producer.RequiredAcks, own.Net.MaxOpenRequests = sarama.WaitForAll, 1
	producer, err := sarama.NewAsyncProducer(addrs, &own)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = producer.Close() })
	if err := producer.BeginTxn(); err != nil {
		t.Fatal(err)
	}
	for range records {
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("v")}
		select {
		case <-producer.Successes():
		case err := <-producer.Errors():
			t.Fatal(err)
		}
	}
	return producer
}

// SettleProducers lets Sarama's producers come to rest before a transaction ends.
// Sarama then holds a mutex until the broker responds. A goroutine that is still
// handling the last Produce response would wait for it, and stop virtual time.
// [Main] calls it.
func SettleProducers() { sarama.DebugLogger = settlingLogger{sarama.DebugLogger} }

type settlingLogger struct{ sarama.StdLogger }

func (settlingLogger) Printf(format string, _ ...any) {
	if strings.Contains(format, "committing transaction") || strings.Contains(format, "aborting transaction") {
		time.Sleep(time.Nanosecond)
	}
}

// TB wraps a test for consumertest.NewCluster. If the test runs on virtual
// time, that cluster then uses the in-memory network.
type TB struct{ testing.TB }

// ClusterOptions returns the options that select the test's network.
func (t TB) ClusterOptions() embedded.Options { return OnNetwork(t.TB, embedded.Options{}) }
