package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

func startOrders(t *testing.T) *embedded.Cluster {
	t.Helper()
	return embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{20}})
}

// consumeOne prints one record as a member of the group g.
func consumeOne(t *testing.T, cluster *embedded.Cluster, flags string) (code int, output string) {
	t.Helper()
	var out printed
	args := strings.Fields("consume g --topics orders --count 1 --heartbeat 50ms --brokers " +
		cluster.Addrs()[0] + " " + flags)
	code = Main(t.Context(), args, Streams{In: strings.NewReader(""), Out: &out, Err: &out})
	return code, out.String()
}

func expectConsume(t *testing.T, cluster *embedded.Cluster, flags string, wantCode int, want string) {
	t.Helper()
	if code, output := consumeOne(t, cluster, flags); code != wantCode || !strings.Contains(output, want) {
		t.Fatalf("consume %s exits with %d:\n%swant %d and %q", flags, code, output, wantCode, want)
	}
}

// startService runs a member of the group g until it has handled all records.
func startService(t *testing.T, cluster *embedded.Cluster, records int) *consumer.Consumer {
	t.Helper()
	m := membertest.New(t, "service")
	cfg := membertest.Config(cluster.Addrs(), "g", "orders")
	cfg.Sarama = cluster.Config("billing")
	service := m.NewConsumer(cfg)
	m.Start(func(ctx context.Context) error { return service.Run(ctx, m.Recording(nil)) })
	m.WaitRecords(records)
	return service
}

// offsetsOf returns the offsets that the group g has committed.
func offsetsOf(t *testing.T, cluster *embedded.Cluster) string {
	t.Helper()
	response, err := embeddedtest.Admin(t, cluster).ListConsumerGroupOffsets("g", map[string][]int32{"orders": {0, 1}})
	if err != nil && !errors.Is(err, sarama.ErrGroupIDNotFound) {
		t.Fatal(err)
	}
	return fmt.Sprint(response.GetBlock("orders", 0).Offset, response.GetBlock("orders", 1).Offset)
}

func TestConsumeNeedsCommitInTheGroupOfAService(t *testing.T) {
	t.Parallel()
	cluster := startOrders(t)
	service := startService(t, cluster, 40)
	expectConsume(t, cluster, "", exitUsage, `has a member with the client ID "billing"`)

	if err := service.Close(); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Produce(t, cluster, "orders", 0, 5)
	expectConsume(t, cluster, "", exitUsage, "stopped service")
	expectConsume(t, cluster, "--commit none", exitOK, "")
	if got := offsetsOf(t, cluster); got != "20 20" {
		t.Errorf("the offsets are %s, want 20 20", got)
	}

	// Neither a commit nor a running member makes the group the command's own.
	expectConsume(t, cluster, "--commit auto", exitOK, "")
	if got := offsetsOf(t, cluster); got != "21 20" {
		t.Errorf("the offsets are %s, want 21 20", got)
	}
	expectConsume(t, cluster, "", exitUsage, "stopped service")
	out, _ := member(t, cluster, "--commit none")
	embeddedtest.Eventually(t, "an assignment", func() bool { return strings.Contains(out.String(), "assign") })
	expectConsume(t, cluster, "", exitUsage, `"assignctl-guest"`)
}

func TestConsumeResumesItsOwnGroup(t *testing.T) {
	for _, first := range []string{"", "--commit sync", "--commit async", "--from 3"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()
			cluster := startOrders(t)
			expectConsume(t, cluster, first, exitOK, "")

			expectConsume(t, cluster, "", exitOK, "")
			expectConsume(t, cluster, "", exitOK, "")

			// A service that has taken the group over is protected.
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			if err := startService(t, cluster, 1).Close(); err != nil {
				t.Fatal(err)
			}
			expectConsume(t, cluster, "", exitUsage, "stopped service")
		})
	}
}

func TestConsumeFromLatestStoresItsStartUnlessCommitIsNone(t *testing.T) {
	for flags, want := range map[string]string{"--commit none": "-1 -1", "": "20 20"} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			cluster := startOrders(t)
			out, interrupt := member(t, cluster, "--from latest "+flags)
			embeddedtest.Eventually(t, "an assignment", func() bool { return strings.Contains(out.String(), "assign") })

			interrupt()

			if got := offsetsOf(t, cluster); got != want {
				t.Errorf("the offsets are %s, want %s", got, want)
			}
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			expectConsume(t, cluster, "", exitOK, "")
		})
	}
}
