package saramawrap_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// grow adds partitions, with two records each, and returns those records.
func (r *rig) grow(partitions int) (records []string) {
	r.Helper()
	r.must(embeddedtest.Admin(r, r.cluster).CreatePartitions(r.name, int32(partitions), nil, false))
	for ; r.partitions < partitions; r.partitions++ {
		embeddedtest.Produce(r.T, r.cluster, r.name, int32(r.partitions), 2)
		records = append(records, fmt.Sprintf("orders-%d@0", r.partitions), fmt.Sprintf("orders-%d@1", r.partitions))
	}
	return records
}

// Sarama's leader sees the topic grow, and adds the claims to its session.
func TestCooperativeAttachmentReadsAddedPartitions(t *testing.T) {
	for name, autoCommit := range map[string]bool{"automatic": true, "manual": false} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 0)
			r.commit(0, 0, "")
			var growing sync.RWMutex
			s := adjusted(attached(cooperatively(with(cooperativeSticky))), func(c *sarama.Config) {
				c.Consumer.Offsets.AutoCommit.Enable = autoCommit
				c.Metadata.RefreshFrequency = 50 * time.Millisecond
			})
			a := r.start("a", through(s, func(x *faultnet.Exchange) {
				growing.RLock()
				defer growing.RUnlock()
			}))
			r.settle(a)

			growing.Lock()
			records := r.grow(4)
			growing.Unlock()

			a.expectRecords(records...)
		})
	}
}

// The group has no commit, and the program never makes one.
func TestCooperativeAttachmentOfALiveFeedKeepsItsSession(t *testing.T) {
	r := newRig(t, 2, 3)
	s := adjusted(attached(cooperatively(with(cooperativeSticky))), func(c *sarama.Config) {
		c.Consumer.Offsets.AutoCommit.Enable = false
	})
	var claims atomic.Int32
	s.claim = func() error {
		claims.Add(1)
		return nil
	}
	a := r.start("a", s)
	r.settle(a)
	b := r.start("b", s)
	embeddedtest.Eventually(t, "b reads a partition", func() bool { return claims.Load() == 3 })

	a.stop()

	embeddedtest.Eventually(t, "b reads both", func() bool { return claims.Load() == 4 })
	b.expectSteps("setup")
	r.expectCommits(-1, -1)
}

// spread lets each broker lead one of the partitions.
func (r *rig) spread() {
	for p := range int32(r.partitions) {
		embeddedtest.Move(r.T, r.cluster, r.name, p, p)
	}
}

// searched returns the first partition of a search by time, or -1.
func searched(x *faultnet.Exchange) int32 {
	request, ok := x.Request.(*kmsg.ListOffsetsRequest)
	if !ok || request.Topics[0].Partitions[0].Timestamp < 0 {
		return -1
	}
	return request.Topics[0].Partitions[0].Partition
}

// No leader responds to a search until all have got one.
func TestLeadersOfAddedPartitionsAreAskedAtOnce(t *testing.T) {
	t.Parallel()
	r := startRig(t, 7, 1, 0)
	r.commit(0, 0, "")
	records := r.grow(7)
	r.spread()
	var searches atomic.Int32
	all := r.newGate()

	a := r.start("a", through(withDefaults(true), func(x *faultnet.Exchange) {
		if searched(x) >= 0 {
			if searches.Add(1) == 6 {
				all.open()
			}
			all.pass()
		}
	}))

	a.expectRecords(records...)
}

func TestSilentLeaderCostsOtherAddedPartitionsNoRecord(t *testing.T) {
	t.Parallel()
	r := startRig(t, 3, 1, 0)
	r.commit(0, 0, "")
	records := r.grow(3)
	r.spread()
	silent := r.newGate()
	s := withDefaults(true)
	s.setup = func(session) error {
		silent.open()
		return nil
	}

	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if searched(x) == 2 {
			silent.pass()
		}
	}))

	a.expectRecords(records[:2]...)
}

// The search waits as it would behind an idle fetch. The real fetches are cut
// short, because each of Sarama's own requests would wait for them too.
func TestLongFetchCostsAnAddedPartitionNoRecord(t *testing.T) {
	r := newRig(t, 1, 0)
	r.commit(0, 0, "")
	records := r.grow(2)
	const maxWait = 3 * time.Second
	s := adjusted(withDefaults(true), func(c *sarama.Config) { c.Consumer.MaxWaitTime = maxWait })

	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if fetch, ok := x.Request.(*kmsg.FetchRequest); ok {
			fetch.MaxWaitMillis = 20
		}
		if searched(x) >= 0 {
			x.Wait(maxWait)
		}
	}))

	a.expectRecords(records...)
}
