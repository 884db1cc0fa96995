//go:build kafka

package realbrokers_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/consumer"
)

// kafkaPoll runs two polling members, one of which seeks back. The committed
// offset must decrease, and the next owner must resume there.
func kafkaPoll(t *testing.T, c *realCluster) {
	const (
		topic      = "orders"
		partitions = 4
		records    = 500
	)
	c.Create(t, topic, partitions)
	c.fill(t, topic, partitions, records)
	a, b := newMember(t, "a", named(c, "a", "poll", topic)), newMember(t, "b", named(c, "b", "poll", topic))
	a.PollLoop(100)
	a.WaitRecords(1)
	b.PollLoop(100)
	a.WaitOwned(2)
	b.WaitOwned(2)
	onceEach(t, partitions*records, a, b)
	inOrder(t, a.Handled())
	for _, m := range []*member{a, b} {
		for _, tp := range m.Owned() {
			for _, p := range tp.Partitions {
				if err := errors.Join(m.Pause(at(p)), m.Seek(at(p), from(int64(100+p)))); err != nil {
					t.Error(err)
				}
			}
		}
	}
	eventually(t, "the new places are committed", func() (string, bool) {
		got, err := c.committed("poll", topic, partitions)
		if err != nil {
			return err.Error(), false
		}
		for p := range int32(partitions) {
			if got[p] != int64(100+p) {
				return fmt.Sprint(got), false
			}
		}
		return "", true
	})
	before, left := len(b.Handled()), partitions*(records-100)-(0+1+2+3)
	if err := a.Close(); err != nil { // b resumes a's partitions at their committed offsets
		t.Error(err)
	}
	for _, tp := range a.Owned() {
		t.Errorf("a owns %v after its end", tp)
	}
	b.WaitOwned(partitions)
	b.Wait("two partitions from the new places", func() bool { return len(b.Records)-before >= 2*(records-100)-5 })
	if err := b.Close(); err != nil {
		t.Error(err)
	}
	again := b.Handled()[before:]
	next := newMember(t, "next", named(c, "next", "poll", topic))
	for len(again)+len(next.Handled()) < left {
		next.PollOnce(1000)
	}
	next.Processed()
	again = append(again, next.Handled()...)
	if len(again) != left {
		t.Errorf("%d records come again, want %d", len(again), left)
	}
	inOrder(t, again)
	for p := range int32(partitions) {
		if slices.Index(again, fmt.Sprintf("orders-%d@%d", p, 99+p)) >= 0 || slices.Index(again, fmt.Sprintf("orders-%d@%d", p, 100+p)) < 0 {
			t.Errorf("partition %d does not begin again at %d", p, 100+p)
		}
	}
	if _, err := next.Poll(ended(), 1); err == nil || errors.Is(err, consumer.ErrNotRunning) {
		t.Errorf("a poll when nothing is left: %v", err)
	}
	next.ClosePolled()
}
