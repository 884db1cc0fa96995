package consumer_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// If no record is at or after the start time, finding the start offset takes
// two ListOffsets requests. A record that is written between the requests must
// not be skipped.
func TestStartTimeKeepsARecordWrittenMeanwhile(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		fake, requests := cluster.Fake(), 0
		second, written := make(chan struct{}), make(chan struct{})
		fake.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			requests++
			if requests == 2 {
				close(second)
				fake.SleepControl(func() { <-written })
			}
			return nil, nil, false
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start = callbacks.Start{From: callbacks.FromTimestamp, Time: time.Unix(1, 0)}
		a := start(t, "a", cfg, nil)
		<-second
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		close(written)
		a.WaitRecords(1)
	})
}
