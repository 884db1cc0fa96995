package transact_test

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Sarama's timeouts are so long here that none of them can end a wait.
func TestPacketsVanish(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	for name, fault := range map[string]func(path *faultnet.Path, addr string){
		"one of two IPs": func(path *faultnet.Path, _ string) { path.Vanish("first") },
		"the host": func(path *faultnet.Path, addr string) {
			path.Vanish("first", "second")
			time.AfterFunc(2*time.Second, func() { path.Resolve(addr, "new") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := embeddedtest.Start(t, embedded.Options{Brokers: 1},
				embedded.Topic{Name: in, Partitions: 1, Records: []int{5}}, embedded.Topic{Name: out, Partitions: 2})
			path := faultnet.NewPath(new(net.Dialer).DialContext)
			path.UserTimeout = time.Second
			path.Resolve(c.Addrs()[0], "first", "second")
			var log apitest.Log
			cfg := config(c, "a")
			cfg.Consumer.Logger = slog.New(slog.NewTextHandler(&log, nil))
			network := &cfg.Consumer.Sarama.Net
			network.DialTimeout, network.ReadTimeout = time.Hour, time.Hour
			network.Proxy.Enable, network.Proxy.Dialer = true, conn.Redialer(path.DialContext)
			a := start(t, cfg, copying)
			defer func() { t.Log(&log) }()
			waitCommitted(t, c, 1, 5)
			// Only ReadTimeout would notice the loss of that commit's response.
			embeddedtest.Eventually(t, "no lag", func() bool {
				lag, known := a.Consumer().Stats().Partitions[0].Lag()
				return known && lag == 0
			})
			fault(path, c.Addrs()[0])
			embeddedtest.Produce(t, c, in, 0, 5)
			embeddedtest.Eventually(t, "a warning", func() bool {
				return strings.Contains(log.String(), "went silent")
			})
			waitCommitted(t, c, 1, 10)
			once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10})
			path.Restore()
		})
	}
}

// The kernel ends each dial after 10 s, which must not shorten the wait.
func TestStartOutlastsDroppedPackets(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 5)
		cfg := config(c, "a")
		began := time.Now()
		dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			if time.Since(began) > 45*time.Second {
				return embeddedtest.Dialer{}.Dial(network, addr)
			}
			select {
			case <-time.After(10 * time.Second):
			case <-ctx.Done():
			}
			return nil, syscall.ETIMEDOUT
		}
		cfg.Consumer.Sarama.Net.Proxy.Dialer = conn.Redialer(dial)
		cfg.Consumer.Sarama.Net.DialTimeout = 30 * time.Second
		start(t, cfg, copying)
		time.Sleep(time.Minute)
		waitCommitted(t, c, 1, 5)
	})
}
