package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestLivePreviewHasRates(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	// A timestamp in the future stays recent, however long the test takes.
	for partition, age := range map[int32]time.Duration{1: time.Hour, 2: -time.Hour} {
		for range 15 {
			embeddedtest.Send(t, cluster.Addrs(), sarama.NewConfig(),
				&sarama.ProducerMessage{Topic: "orders", Partition: partition, Timestamp: time.Now().Add(-age)})
		}
	}
	file := filepath.Join(t.TempDir(), "busy.yaml")
	const policy = `{name: busy, eligible: '(partition.rate == 0.5) == (member.rack == "x")'}`
	err := os.WriteFile(file, []byte(policy), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	member(t, cluster, "")
	awaitOutput(t, "group describe"+live, "orders:0-3")

	flags := live + " --join fast,rack=x -o json --strategy rules:" + file
	checkPreview(t, "simulate"+flags, `"fast":{"orders":[2]}`)
	checkPreview(t, "explain --topic orders:2"+flags, `"owner":"fast"`)
	if got := awaitOutput(t, "simulate"+flags); strings.Contains(got, "missing") {
		t.Errorf("simulate = %s, want no missing input", got)
	}
	if got := awaitOutput(t, "simulate -s sticky"+live); strings.Contains(got, "signal rate") {
		t.Errorf("simulate = %s, want no rate for a strategy that declares none", got)
	}
}
