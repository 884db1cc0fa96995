package lifecycle

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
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

func TestBufferFollowsTheMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	limit := process.MemoryLimit() // the test's container may have less
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		var log apitest.Log
		logger := slog.New(slog.NewTextHandler(&log, nil))
		for group, partitionBuffer := range map[string]int64{"usual": 0, "large": 8 << 20} {
			cfg := config(cluster.Addrs(), group, "orders")
			cfg.Logger, cfg.PartitionBuffer = logger, partitionBuffer
			start(t, group, cfg, nil).WaitRecords(1)
		}
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(1)})
		cfg.Logger = logger
		apitest.Read(t, cfg, nil).Completes()
		log.HasLines(t, fmt.Sprintf("buffer_bytes=%d memory_limit_bytes=%d", limit/8, limit), 2)
		log.HasLines(t, fmt.Sprintf("buffer_bytes=%d memory_limit_bytes=%d setting=PartitionBuffer", 256<<20, limit), 1)
	})
}
