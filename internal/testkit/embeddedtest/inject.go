package embeddedtest

import (
	"net"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Inject installs a fault, and fails the test if no request hits it. kfake
// responds to some requests before it looks at faults, and such a test would
// prove nothing.
func Inject(t testing.TB, c *kfake.Cluster, f kfake.Fault) *kfake.FaultHandle {
	t.Helper()
	h := c.Fault(f)
	t.Cleanup(func() {
		t.Helper()
		if h.Hits() == 0 {
			t.Errorf("the fault for %v was never hit, want at least once", keyNames(f.Keys))
		}
	})
	return h
}

// Forbid is like [Inject], but fails the test if a request does hit the fault.
func Forbid(t testing.TB, c *kfake.Cluster, f kfake.Fault) {
	t.Helper()
	h := c.Fault(f)
	t.Cleanup(func() {
		t.Helper()
		if n := h.Hits(); n > 0 {
			t.Errorf("the fault for %v was hit %d times, want 0", keyNames(f.Keys), n)
		}
	})
}

// Control is like kfake's ControlKey, but fails the test if the function never
// handles a request.
func Control(t testing.TB, c *kfake.Cluster, key kmsg.Key, f func(kmsg.Request) (kmsg.Response, error, bool)) {
	t.Helper()
	var hits atomic.Int64
	c.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		hits.Add(1) // first, as f may let the test end
		response, err, handled := f(r)
		if !handled {
			hits.Add(-1)
		}
		return response, err, handled
	})
	t.Cleanup(func() {
		t.Helper()
		if hits.Load() == 0 {
			t.Errorf("the control for %s was never hit, want at least once", key.Name())
		}
	})
}

func keyNames(keys []kmsg.Key) (names []string) {
	for _, key := range keys {
		names = append(names, key.Name())
	}
	return names
}

// eventHubs is an address that Sarama takes for Azure Event Hubs. It is in a
// reserved domain, and is never resolved.
const eventHubs = "test.servicebus.windows.net.invalid:9093"

// AsEventHubs returns bootstrap addresses that Sarama takes for Azure Event
// Hubs, and makes conf connect to broker in their place.
func AsEventHubs(conf *sarama.Config, broker string) []string {
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, eventHubsDialer{broker}
	return []string{eventHubs}
}

type eventHubsDialer struct{ broker string }

func (d eventHubsDialer) Dial(network, addr string) (net.Conn, error) {
	if addr == eventHubs {
		addr = d.broker
	}
	return Dialer{}.Dial(network, addr)
}
