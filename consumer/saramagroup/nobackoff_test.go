package saramagroup_test

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// maxDials is more connection attempts than a short outage needs.
const maxDials = 500

// A dialCounter counts connection attempts. Beyond maxDials they take time, so
// that a busy loop does not stop the virtual clock.
type dialCounter struct{ dials atomic.Int64 }

func (d *dialCounter) Dial(network, addr string) (net.Conn, error) {
	dials := d.dials.Add(1)
	if dials > maxDials {
		time.Sleep(time.Second)
	}
	return embeddedtest.Dialer{}.Dial(network, addr)
}

// Sarama makes Metadata.Retry.Max retries and then returns an error. The
// drop-in keeps trying, so it must pause even if the backoff is zero.
func TestOutageWithoutBackoff(t *testing.T) {
	t.Parallel()
	for name, adjust := range map[string]func(*sarama.Config){
		"Backoff": func(c *sarama.Config) { c.Metadata.Retry.Backoff = 0 },
		"BackoffFunc": func(c *sarama.Config) {
			c.Metadata.Retry.BackoffFunc = func(int, int) time.Duration { return 0 }
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			broker := embeddedtest.Start(t, embedded.Options{Brokers: 1}, embedded.Topic{Name: "orders", Partitions: 1})
			dialer := &dialCounter{}
			r := &rig{T: t, name: "orders", options: &saramagroup.Options{
				Configure: func(c *consumer.Config) { c.TopicInterval = 100 * time.Millisecond },
			}}
			r.cluster = cluster{addrs: broker.Addrs(), config: sarama.NewConfig}
			r.adjust = func(c *sarama.Config) {
				c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, dialer
				adjust(c)
			}
			g, h := r.group("a"), &handler{}
			done := make(chan error, 1)
			go func() { done <- g.Consume(t.Context(), []string{r.name}, h) }()
			r.await(h, "claim from", 1)
			broker.Close()
			time.Sleep(2 * time.Second)
			dials := dialer.dials.Load()
			if dials > maxDials {
				t.Errorf("connection attempts in an outage of 2 s = %d, want at most %d", dials, maxDials)
			}
			_ = g.Close() // the brokers are down
			<-done
		})
	}
}
