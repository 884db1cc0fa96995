package transact_test

import (
	"errors"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A partition does not start while its offset is pending in an open
// transaction. No output is duplicated.
func TestPendingOffset(t *testing.T) {
	for _, protocol := range []consumer.GroupProtocol{consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer} {
		embeddedtest.RunVirtual(t, string(protocol), func(t *testing.T) {
			c := startCluster(t, 2, 5)
			cfg := config(c, "a")
			cfg.Consumer.GroupProtocol = protocol
			a := start(t, cfg, copying)
			waitCommitted(t, c, 2, 10)
			a.closes()
			embeddedtest.Produce(t, c, in, 0, 5)
			embeddedtest.Produce(t, c, in, 1, 5)
			transaction := embeddedtest.Inject(t, c.Fake(), kfake.Fault{
				Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: in, Partitions: []int32{0},
				Err: kerr.UnstableOffsetCommit, Count: -1,
				When: func(r kmsg.Request) bool { return r.(*kmsg.OffsetFetchRequest).RequireStable },
			})
			b := start(t, cfg, copying)
			embeddedtest.Eventually(t, "partition 1 is committed", func() bool {
				list := b.Consumer().Stats().Partitions
				return len(list) == 1 && list[0].Position == 10
			})
			if err := b.Consumer().Ready(); !errors.Is(err, sarama.ErrUnstableOffsetCommit) {
				t.Errorf("Ready returns %v", err)
			}
			transaction.Remove()
			waitCommitted(t, c, 2, 20)
			b.closes()
			once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10, 1: 10})
		})
	}
}
