package transport_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// After the timeout, the search is sent again on a new connection. Each step of
// that connection's login is in time, but together they may take longer. The
// login has no SASL, because Sarama's would stop the virtual clock.
func TestSlowLoginDoesNotEndASearch(t *testing.T) {
	const timeout, searchTakes = 5 * time.Second, 20 * time.Second
	for _, step := range []time.Duration{2 * time.Second, 3 * time.Second, timeout - time.Millisecond} {
		embeddedtest.RunVirtual(t, step.String(), func(t *testing.T) {
			cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
			broker := dialPinned(t, cluster, timeout)
			delay(t, cluster.Fake(), kmsg.ApiVersions, step)
			delay(t, cluster.Fake(), kmsg.Metadata, step)
			delay(t, cluster.Fake(), kmsg.ListOffsets, searchTakes)

			query := transport.OffsetQuery{Topic: "orders", LeaderEpoch: -1}
			began := time.Now()
			_, err := transport.ListOffsets(t.Context(), broker, []transport.OffsetQuery{query}, false, timeout)

			if took := time.Since(began); err != nil || took != searchTakes {
				t.Errorf("ListOffsets = %v after %v, want no error after %v", err, took, searchTakes)
			}
		})
	}
}

// dialPinned opens a connection whose login also checks the cluster's id.
func dialPinned(t *testing.T, cluster *embedded.Cluster, timeout time.Duration) *transport.Conn {
	t.Helper()
	conf := cluster.Config("test")
	conf.Net.Proxy.Dialer = transport.NewPin(conn.NewGate(conn.DialerOf(conf)), "", func(string, error) {})

	broker, err := transport.Dial(t.Context(), conf, cluster.Addrs()[0], timeout)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)
	return broker
}

// delay holds back each request of one kind, at most until the test ends.
func delay(t *testing.T, fake *kfake.Cluster, key kmsg.Key, d time.Duration) {
	fake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.SleepControl(func() {
			select {
			case <-time.After(d):
			case <-t.Context().Done():
			}
		})
		return nil, nil, false
	})
}
