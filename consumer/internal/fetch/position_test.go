package fetch_test

import (
	"errors"
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The fetcher starts at offset 8 with leader epoch 0, but that epoch ended at
// offset 5.
func TestStartBeyondItsEpoch(t *testing.T) { embeddedtest.Virtual(t, testStartBeyondItsEpoch) }

func testStartBeyondItsEpoch(t *testing.T) {
	c := cluster(t, 2, embedded.Topic{Name: "orders", Partitions: 1})
	fake := c.Fake()
	err := errors.Join(
		c.Produce(t.Context(), "orders", 0, 5),
		fake.MoveTopicPartition("orders", 0, 1-fake.LeaderFor("orders", 0)),
		c.Produce(t.Context(), "orders", 0, 5),
	)
	if err != nil {
		t.Fatal(err)
	}
	open := func(policy fetch.OutOfRange) *fetch.Partition {
		p, err := embeddedFetcher(t, c, fetch.Config{OutOfRange: policy}).Open(at("orders", 0), from(8), 0)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	wantOffsets(t, offsets(t, open(fetch.Latest), 5), 5, 10)
	if err := ends(t, open(fetch.Fail)); !errors.Is(err, fetch.ErrTruncated) {
		t.Errorf("got %v, want ErrTruncated", err)
	}
}
