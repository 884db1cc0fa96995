//go:build kafka

package realbrokers_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

// The commit metadata of all partitions adds up to four times the broker's
// message.max.bytes, so the commit must be split.
func TestKafkaSplitsLargeCommits(t *testing.T) {
	t.Parallel()
	const partitions = 20
	c := startKafka(t, kafkatest.Config{Properties: map[string]string{"message.max.bytes": "20000"}})
	c.Create(t, "wide", partitions)
	offsets := map[strategy.TopicPartition]callbacks.Offset{}
	for p := range int32(partitions) {
		at := strategy.TopicPartition{Topic: "wide", Partition: p}
		offsets[at] = callbacks.Offset{Offset: 1, Metadata: strings.Repeat("m", 4000)}
	}
	c.fill(t, "wide", partitions, 1)
	check := func(group string, err error) {
		t.Helper()
		if err != nil {
			t.Errorf("%s: %v", group, err)
		}
		got, err := c.committed(group, "wide", partitions)
		for p := range int32(partitions) {
			if got[p] != 1 {
				t.Errorf("%s has the offsets %v (%v)", group, got, err)
				return
			}
		}
	}
	for i, c := range []*realCluster{c, c.consumerProtocol()} {
		cfg := c.config(fmt.Sprint("member", i), "wide")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(partitions)
		check(cfg.Group, a.Commit(t.Context(), offsets))
		a.Closes()
	}
	cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "wide"})
	cfg.Group, cfg.Commits = "reader", consumer.CommitManual
	r := read(t, cfg, nil)
	eventually(t, "the reader to catch up", func() (string, bool) { return "", r.CaughtUp() })
	check(cfg.Group, r.Commit(t.Context(), offsets))
}
