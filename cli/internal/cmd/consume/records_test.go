package consume

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// printedRecords runs the command, and returns the records that it names.
func printedRecords(t *testing.T, cluster *embedded.Cluster, flags string) ([]string, error) {
	streams, out, _ := iostreams.Test("")
	cmd := NewCommand(streams)
	cmd.SetArgs(append(strings.Fields(flags), "--brokers", cluster.Addrs()[0]))
	cmd.SilenceErrors = true
	cmd.SilenceUsage = true

	err := cmd.ExecuteContext(t.Context())
	_ = streams.Out.Flush()

	var records []string
	for _, match := range regexp.MustCompile(`record (\S+@\d+)`).FindAllStringSubmatch(out.String(), -1) {
		records = append(records, match[1])
	}
	return records, err
}

func TestAbortedRecordsArePrintedOnlyOnRequest(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{Brokers: 1}, embedded.Topic{Name: "orders", Partitions: 1})
	producer := embeddedtest.Transact(t, cluster.Addrs(), cluster.Config("shop"), "shop", "orders", 1)
	if err := producer.AbortTxn(); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Produce(t, cluster, "orders", 0, 1)

	for flags, want := range map[string]string{
		"--partition orders":                           "orders-0@2",
		"--partition orders --read-uncommitted":        "orders-0@0",
		"--group a --topics orders":                    "orders-0@2",
		"--group b --topics orders --read-uncommitted": "orders-0@0",
	} {
		got, err := printedRecords(t, cluster, flags+" --count 1")

		if err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("consume %s printed %v, %v, want %s", flags, got, err, want)
		}
	}
}

func TestADeletedStartIsAnErrorThatNamesAFlag(t *testing.T) {
	orders := embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}}
	cluster := embeddedtest.Start(t, embedded.Options{Brokers: 1}, orders)
	if err := embeddedtest.Admin(t, cluster).DeleteRecords("orders", map[int32]int64{0: 6}); err != nil {
		t.Fatal(err)
	}

	got, err := printedRecords(t, cluster, "--partition orders --from 2 --to now")

	want := "offset 2 was deleted, and the log begins at 6; to read the records that are left, use --from earliest"
	if len(got) > 0 || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("consume printed %v, %v, want no record and the error %q", got, err, want)
	}
}
