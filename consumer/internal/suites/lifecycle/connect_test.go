package lifecycle

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestSpacesAroundBrokersAreIgnored(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Brokers = []string{" " + cfg.Brokers[0]}

		start(t, "a", cfg, nil).WaitOwned(1)
	})
}

// If the first connection fails, a warning names the likely cause long before
// Run gives up.
func TestFailedFirstConnectionIsLogged(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		sasl, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(embeddedtest.ListenInMemory),
			kfake.EnableSASL(), kfake.Superuser("PLAIN", "user", "secret"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(sasl.Close)
		brokers := map[string]string{
			"connection refused": embeddedtest.Nobody(t),
			"may require SASL":   sasl.ListenAddrs()[0],
		}

		for cause, addr := range brokers {
			cfg := config([]string{addr}, "g", "orders")
			log := apitest.LogTo(&cfg)

			a := start(t, "a", cfg, nil)
			a.Polls("a warning", func() bool { return strings.Contains(log.String(), "retrying") })

			log.HasInOrder(t, `WARN msg="connecting to the brokers failed; retrying".*`+cause)
			log.HasLines(t, "TLS", 0)
			if a.Ended() {
				t.Errorf("%s: Run returned %v, want it to keep retrying", cause, a.Result())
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

		if !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("Run = %v, want DeadlineExceeded", err)
		}
		text := err.Error()
		if strings.Index(text, "deadline exceeded") < strings.Index(text, "connecting to broker") {
			t.Errorf("Run = %v, want the failed connection before the deadline", err)
		}
	})
}

func TestConnectErrorSuggestsSecuritySettings(t *testing.T) {
	brokers := map[string][]kfake.Opt{
		"may require SASL": {kfake.EnableSASL(), kfake.Superuser("PLAIN", "user", "secret")},
		"may require TLS":  {kfake.TLS(&tls.Config{})},
	}

	for hint, security := range brokers {
		embeddedtest.RunVirtual(t, hint, func(t *testing.T) {
			cluster, err := kfake.NewCluster(append(security, kfake.ListenFn(embeddedtest.ListenInMemory))...)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(cluster.Close)
			cfg := config(cluster.ListenAddrs(), "g", "orders")
			cfg.Sarama = embeddedtest.NewConfig()
			cfg.Sarama.Metadata.Timeout = time.Second

			err = start(t, "a", cfg, nil).Result()

			if err == nil || !strings.Contains(err.Error(), hint) {
				t.Errorf("Run = %v, want an error with %q", err, hint)
			}
		})
	}
}
