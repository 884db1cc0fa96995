package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestLogFollowsAMember(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6}).Addrs()
		cfg := config(addrs, "g", "orders")
		cfg.Start = callbacks.Start{From: callbacks.FromLatest}
		log := apitest.LogTo(&cfg)
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)
		start(t, "b", config(addrs, "g", "orders"), nil).WaitOwned(3)
		a.Closes()
		const member = ` group=g member=\S{10,} `
		log.HasInOrder(t,
			`"rebalance began" group=g generation=-1 reason="joining for the first time" member=none`,
			`"partitions assigned"`+member+`generation=1 partitions=orders:0-5\n`,
			`"no committed offset; using the default start" group=g partitions=orders:0-5 start=latest\n`,
			`"rebalance ended"`+member+`generation=1 .* took=\S+ owned=orders:0-5\n`,
			`"rebalance ended"`+member+`generation=2 .* owned=orders:0-5 handing_over=orders:[\d,-]+\n`,
			`"partitions revoked"`+member+`generation=2 partitions=orders:[\d,-]+\n`,
			`"shutting down"`+member+`reason=closed\n`,
			`"partitions revoked"`+member+`generation=\d partitions=orders:[\d,-]+\n`,
			`"left the group" group=g member=\S{10,}\n`,
		)
	})
}

// If the first connection fails, a warning names the likely cause long before
// Run gives up.
func TestFirstConnectionIsLogged(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		sasl, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "user", "secret"),
			kfake.ListenFn(embeddedtest.ListenInMemory))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(sasl.Close)
		for addr, want := range map[string]string{
			embeddedtest.Nobody(t): "connection refused",
			sasl.ListenAddrs()[0]:  "may require SASL",
		} {
			cfg := config([]string{addr}, "g", "orders")
			log := apitest.LogTo(&cfg)
			a := start(t, "a", cfg, nil)
			a.Polls("a warning", func() bool { return strings.Contains(log.String(), "retrying") })
			log.HasInOrder(t, `WARN msg="connecting to the brokers failed; retrying".*`+want)
			if a.Ended() || strings.Contains(log.String(), "TLS") {
				t.Errorf("Run has returned, or TLS is blamed:\n%s", log)
			}
		}
	})
}

func TestConnectErrorBeginsWithItsCause(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config([]string{embeddedtest.Nobody(t)}, "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.Metadata.Timeout = 200 * time.Millisecond
		err := start(t, "a", cfg, nil).Result()
		if text := err.Error(); !errors.Is(err, context.DeadlineExceeded) ||
			strings.Index(text, "deadline exceeded") < strings.Index(text, "connecting to broker") {
			t.Errorf("Run returned %v", err)
		}
	})
}
