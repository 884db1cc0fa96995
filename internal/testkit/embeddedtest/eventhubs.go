package embeddedtest

import (
	"net"

	"github.com/IBM/sarama"
)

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
