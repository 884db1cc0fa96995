package saramagroup_test

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
)

// The dialer of the group's own client must not reach the member. It would
// ignore the settings of Configure, and a sentinel would refuse it.
func TestMemberGetsNoProxy(t *testing.T) {
	config := sarama.NewConfig()
	config.Metadata.Full = false // nothing connects
	proxied := true
	options := saramagroup.Options{Configure: func(c *consumer.Config) { proxied = c.Sarama.Net.Proxy.Enable }}
	g, err := options.NewConsumerGroup([]string{"broker.invalid:9092"}, "billing", config)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	if proxied {
		t.Error("Net.Proxy.Enable = true, want false")
	}
}
