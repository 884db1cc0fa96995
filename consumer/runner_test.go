package consumer_test

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestConnectErrorSuggestsSecuritySettings(t *testing.T) {
	for hint, security := range map[string][]kfake.Opt{
		"may require SASL": {kfake.EnableSASL(), kfake.Superuser("PLAIN", "user", "secret")},
		"may require TLS":  {kfake.TLS(&tls.Config{})},
	} {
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
				t.Errorf("Run returned %v", err)
			}
		})
	}
}
