package saramawrap_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// member is sticky, and resumes at the saved count.
func (l *ledger) member(r *rig) setup {
	s := l.resume(r, byOffset)
	s.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}
	s.adjust = func(c *sarama.Config) { c.Metadata.Retry.Backoff = time.Millisecond }
	return s
}

// Members come and go while requests fail. No state misses a record.
func TestSeeded(t *testing.T) {
	// None of these makes Sarama forget a member id that the group still has.
	faults := []kfake.Fault{
		{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.NotCoordinator},
		{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.IllegalGeneration},
		{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.RebalanceInProgress},
		{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress},
		{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.NotCoordinator},
	}
	for seed := range tune.Cases(32) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			r := newRig(t, 4, 1)
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			l := newLedger()
			apps := []*app{r.start("first", l.member(r))}

			for step := range 8 {
				r.settle(apps...)
				fault := faults[random.IntN(len(faults))]
				fault.Count = 1 + random.IntN(6)
				injected := embeddedtest.Inject(t, r.cluster.Fake(), fault)

				for p := range int32(r.partitions) {
					embeddedtest.Produce(t, r.cluster, r.name, p, 1)
				}
				embeddedtest.Eventually(t, "every record is handled", func() bool {
					r.mu.Lock()
					defer r.mu.Unlock()
					return len(r.handled) == r.partitions*(step+2)
				})

				apps = append(apps, r.start(fmt.Sprint("m", step), l.member(r)))
				embeddedtest.Eventually(t, "a request fails", func() bool { return injected.Hits() > 0 })
				r.settle(apps...)
				injected.Remove()

				if i := random.IntN(4); i < len(apps) {
					apps[i].stop()
					apps = slices.Delete(apps, i, i+1)
				}
			}
		})
	}
}
