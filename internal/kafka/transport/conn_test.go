package transport_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// TLS, SASL and malformed responses are tested through the consumer, in the
// package named responses.

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func dial(t *testing.T, version sarama.KafkaVersion) (*embedded.Cluster, *transport.Conn) {
	t.Helper()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
	conf := cluster.Config("test")
	conf.Version = version
	c, err := transport.Dial(t.Context(), conf, cluster.Addrs()[0], time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return cluster, c
}

func metadata(ctx context.Context, c *transport.Conn, timeout time.Duration) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Version = c.Version(kmsg.Metadata)
	return transport.Do[*kmsg.MetadataResponse](ctx, c, request, timeout)
}

func TestVersionIsAnUpperBound(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, c := dial(t, sarama.V2_4_0_0)
		response, err := metadata(t.Context(), c, time.Minute)
		if err != nil || response.Version != 9 || len(response.Topics) == 0 {
			t.Errorf("got %+v, %v; want the topics in version 9", response, err)
		}
	})
}

func TestSilenceEndsARequest(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, c := dial(t, sarama.MaxVersion)
		embeddedtest.Control(t, cluster.Fake(), kmsg.Metadata, func(kmsg.Request) (kmsg.Response, error, bool) {
			return nil, nil, true
		})
		if _, err := metadata(t.Context(), c, 10*time.Millisecond); !errors.Is(err, conn.ErrSilent) {
			t.Errorf("got %v, want ErrSilent", err)
		}
	})
}

func TestContextEndsARequest(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, c := dial(t, sarama.MaxVersion)
		ctx, cancel := context.WithCancel(t.Context())
		embeddedtest.Control(t, cluster.Fake(), kmsg.Metadata, func(kmsg.Request) (kmsg.Response, error, bool) {
			cancel()
			return nil, nil, true
		})
		if _, err := metadata(ctx, c, time.Hour); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
	})
}

func TestResponsePastTheLimit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, c := dial(t, sarama.MaxVersion)
		old := sarama.MaxResponseSize
		defer func() { sarama.MaxResponseSize = old }()
		sarama.MaxResponseSize = 20
		if _, err := metadata(t.Context(), c, time.Minute); !errors.Is(err, transport.ErrTooLarge) {
			t.Errorf("got %v, want ErrTooLarge", err)
		}
	})
}
