package lifecycle

import (
	"fmt"
	"log/slog"
	"runtime/debug"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestLogFollowsAMemberFromJoinToLeave(t *testing.T) {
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

func TestBufferFollowsTheMemoryLimit(t *testing.T) {
	previous := debug.SetMemoryLimit(1 << 30)
	defer debug.SetMemoryLimit(previous)
	limit := process.MemoryLimit() // the test's container may have less

	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		var log apitest.Log
		logger := slog.New(slog.NewTextHandler(&log, nil))

		for group, partitionBuffer := range map[string]int64{"usual": 0, "large": 8 << 20} {
			cfg := config(cluster.Addrs(), group, "orders")
			cfg.Logger = logger
			cfg.PartitionBuffer = partitionBuffer
			start(t, group, cfg, nil).WaitRecords(1)
		}
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(1)})
		cfg.Logger = logger
		apitest.Read(t, cfg, nil).Completes()

		// The usual member and the reader each take an eighth of the limit.
		const line = "buffer_bytes=%d memory_limit_bytes=%d"
		log.HasLines(t, fmt.Sprintf(line, limit/8, limit), 2)
		log.HasLines(t, fmt.Sprintf(line+" setting=PartitionBuffer", 256<<20, limit), 1)
	})
}
