package conn_test

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestNewClientOnEventHubs(t *testing.T) {
	for name, c := range map[string]struct {
		given, want sarama.KafkaVersion
		negotiates  bool
	}{
		"kept":           {sarama.V2_8_0_0, sarama.V2_8_0_0, true},
		"newest":         {sarama.MaxVersion, sarama.V3_8_0_0, true},
		"not negotiated": {sarama.V2_8_0_0, sarama.V1_0_0_0, false},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := embeddedtest.Start(t, embedded.Options{})
			conf := cluster.Config("a")
			conf.Version, conf.ApiVersionsRequest = c.given, c.negotiates
			client, err := conn.NewClient(embeddedtest.AsEventHubs(conf, cluster.Addrs()[0]), conf)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if got := client.Config().Version; got != c.want || conf.Version != c.given {
				t.Errorf("the client has version %v, and the caller %v", got, conf.Version)
			}
		})
	}
}
