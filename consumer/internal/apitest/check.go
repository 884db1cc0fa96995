package apitest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/deliveries"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// A Recorder lists the records that it has handled.
type Recorder interface{ Handled() []string }

// OnceEach waits until the members have handled n records in total, and checks
// that none was repeated.
func OnceEach[R Recorder](t *testing.T, n int, members ...R) {
	t.Helper()
	var history deliveries.History
	embeddedtest.Eventually(t, fmt.Sprintf("%d records", n), func() bool {
		history = nil
		for i, m := range members {
			history.Add(deliveries.Handled, strconv.Itoa(i), m.Handled()...)
		}
		return len(history) >= n
	})

	if err := history.CheckRepeats(); err != nil || len(history) != n {
		t.Errorf("%d records were handled, want %d, each once; repeats: %v", len(history), n, err)
	}
}

// InOrder checks that each partition's records were handled in order, without
// gaps or repeats.
func InOrder(t *testing.T, records []string) {
	t.Helper()
	var history deliveries.History
	history.Add(deliveries.Handled, "", records...)
	if err := history.CheckOrder(); err != nil {
		t.Error(err)
	}
}

// ExpectRecords compares the sorted records that a member has handled.
func ExpectRecords(t *testing.T, m Recorder, want ...string) {
	t.Helper()
	if got := slices.Sorted(slices.Values(m.Handled())); !slices.Equal(got, want) {
		t.Errorf("handled %q, want %q", got, want)
	}
}

// ExpectPending waits until the only problem that ready reports is a pending
// offset of held-0.
func ExpectPending(t *testing.T, ready func() error) {
	t.Helper()
	embeddedtest.Eventually(t, "Ready names only held-0", func() bool {
		err := ready()
		return errors.Is(err, sarama.ErrUnstableOffsetCommit) && strings.Contains(err.Error(), "held-0") &&
			!strings.Contains(err.Error(), "\n")
	})
}

// Stored returns a group's committed offset for a partition, and that offset's
// leader epoch.
func Stored(t *testing.T, addrs []string, group, topic string, partition int32) (offset int64, epoch int32) {
	t.Helper()
	conf := embeddedtest.NewConfig()
	conf.Version = sarama.MaxVersion
	admin, err := sarama.NewClusterAdmin(addrs, conf)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = admin.Close() }() // the result is known by then

	resp, err := admin.ListConsumerGroupOffsets(group, map[string][]int32{topic: {partition}})
	if err != nil {
		t.Fatal(err)
	}

	b := resp.GetBlock(topic, partition)
	return b.Offset, b.LeaderEpoch
}

// TakesAtMost fails the test if f takes longer than limit.
func TakesAtMost(t *testing.T, limit time.Duration, what string, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if time.Since(began) > limit {
		t.Errorf("%s took %v, want at most %v", what, time.Since(began), limit)
	}
}

// IsEvent reports whether an event has the type E.
func IsEvent[E consumer.Event](e consumer.Event) bool {
	_, ok := e.(E)
	return ok
}

// ExpectResumption starts another member of group g, waits for n records of
// the topic orders, and checks the first of them.
func ExpectResumption(t *testing.T, cluster *embedded.Cluster, n int, first string) {
	t.Helper()
	next := Start(t, "next", membertest.Config(cluster.Addrs(), "g", "orders"), nil)
	next.WaitRecords(n)

	if got := next.Handled()[0]; got != first {
		t.Errorf("the next member's first record = %s, want %s", got, first)
	}
}
