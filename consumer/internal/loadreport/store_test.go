package loadreport

import (
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

const reportGroup = parttest.Group + workload.GroupSuffix

// A reader is a store whose group has 21 partitions. Writer 1 has stored the
// reports of the first 20, and all but the first are idle. Partition 20 has no
// report. The store has read them once.
type reader struct {
	*parttest.Rig
	store *Store
}

var topicsOfGroup = []strategy.Topic{{Name: parttest.Topic, Partitions: 21}}

func withReader(t *testing.T, test func(reader)) {
	parttest.Run(t, func(rig *parttest.Rig) {
		rig.Cluster.AddPartitions(parttest.Topic, 19)
		r := reader{rig, NewStore(groupclient.Config{
			Sarama: rig.Sarama, Brokers: conn.NewDirectory([]string{fakecluster.Bootstrap}), Group: parttest.Group,
			Logger: slog.New(slog.DiscardHandler), Request: requestTimeout,
		})}
		defer r.store.Close()
		r.put(0, workload.Report{Writer: 1, IdleSum: sumOf(1, 20)})
		for p := int32(1); p < 20; p++ {
			r.put(p, workload.Report{Writer: 1, Idle: true})
		}
		r.readAll()
		test(r)
	})
}

// sumOf returns the checksum of the partitions in [from, to).
func sumOf(from, to int32) (sum uint64) {
	for p := from; p < to; p++ {
		sum += checksumOf(parttest.At(p))
	}
	return sum
}

// complete gives a report the time, and a member of normal speed.
func complete(r workload.Report) workload.Report {
	r.At = time.Now()
	r.Slots, r.PartitionSlots = 1, 1
	r.Slowness, r.Slowdown = 1, 1
	return r
}

func (r reader) put(p int32, report workload.Report) {
	report = complete(report)
	r.Cluster.SetCommitted(reportGroup, parttest.At(p), 0, report.Encode())
}

func (r reader) readAll() workload.Reports {
	r.T.Helper()
	reports, err := r.store.ReadAll(r.T.Context(), topicsOfGroup)
	r.Is(err, nil)
	return reports
}

// Each case changes the arrivals in one report. Where the writer does not
// announce that, the old value shows that the store has skipped the report.
func TestReadAllSkipsOnlyConfirmedReports(t *testing.T) {
	for name, c := range map[string]struct {
		partition int32
		also      func(reader)
		seen      bool
	}{
		"an idle report":   {19, func(reader) {}, false},
		"a first report":   {20, func(reader) {}, true},
		"a busy report":    {0, func(reader) {}, true},
		"after a while":    {19, func(reader) { time.Sleep(workload.Refresh) }, true},
		"the sum changes":  {19, func(r reader) { r.put(0, workload.Report{Writer: 1, IdleSum: sumOf(1, 19)}) }, true},
		"there is no sum":  {19, func(r reader) { r.put(0, workload.Report{Writer: 1}) }, true},
		"the sum has gone": {19, func(r reader) { r.put(0, workload.Report{Writer: 2, IdleSum: sumOf(1, 20)}) }, true},
		"two sums differ":  {19, func(r reader) { r.put(20, workload.Report{Writer: 1, IdleSum: sumOf(1, 19)}) }, true},
	} {
		withReader(t, func(r reader) {
			r.put(c.partition, workload.Report{Writer: 1, Arrivals: 5})
			c.also(r)
			got := r.readAll()[parttest.At(c.partition)].Arrivals == 5
			if got != c.seen {
				r.T.Errorf("%s: seen = %v, want %v", name, got, c.seen)
			}
		})
	}
}

func TestOneWritersChangeLeavesTheOthersSkipped(t *testing.T) {
	withReader(t, func(r reader) {
		r.put(0, workload.Report{Writer: 1, IdleSum: sumOf(1, 17)})
		r.put(17, workload.Report{Writer: 2, IdleSum: sumOf(18, 20)})
		r.put(18, workload.Report{Writer: 2, Idle: true})
		r.put(19, workload.Report{Writer: 2, Idle: true})
		r.readAll()
		r.put(17, workload.Report{Writer: 2, IdleSum: sumOf(18, 19)})
		r.put(19, workload.Report{Writer: 2, Arrivals: 5})
		r.put(1, workload.Report{Writer: 1, Arrivals: 5})
		reports := r.readAll()
		r.Equal(reports[parttest.At(19)].Arrivals, 5)
		r.Equal(reports[parttest.At(1)].Arrivals, 0)
	})
}

func TestReportsCountUntilTheyExpire(t *testing.T) {
	for name, change := range map[string]func(reader){
		"not renewed": func(reader) {},
		"deleted":     func(r reader) { r.Cluster.ExpireOffsets(reportGroup, 0) },
	} {
		withReader(t, func(r reader) {
			time.Sleep(time.Second)
			change(r)
			for _, step := range []struct {
				after time.Duration
				want  int
			}{{workload.MaxAge - 2*time.Second, 20}, {2 * time.Second, 0}, {time.Second, 0}} {
				time.Sleep(step.after)
				got := len(r.readAll())
				if got != step.want {
					r.T.Errorf("%s: reports after a further %v = %d, want %d", name, step.after, got, step.want)
				}
			}
		})
	}
}

func TestAnUnreadableReportLeavesTheOthers(t *testing.T) {
	withReader(t, func(r reader) {
		r.Cluster.SetCommitted(reportGroup, parttest.At(20), 0, "other")
		reports, err := r.store.ReadAll(r.T.Context(), topicsOfGroup)
		r.Equal(len(reports), 20)
		r.Equal(err, "orders-20 in group "+reportGroup+" is unreadable: it is no load report")
	})
}

func TestARefusedPartitionMakesTheStoreReadAll(t *testing.T) {
	withReader(t, func(r reader) {
		r.Cluster.SetCommitted(reportGroup, parttest.At(20), -5, "")
		r.put(19, workload.Report{Writer: 1, Arrivals: 5})
		reports, _ := r.store.ReadAll(r.T.Context(), topicsOfGroup)
		r.Equal(reports[parttest.At(19)].Arrivals, 5)
	})
}

func TestARefusedWriteIsNotRepeatedAtOnce(t *testing.T) {
	withReader(t, func(r reader) {
		entries := map[strategy.TopicPartition]Entry{parttest.At(20): {Report: complete(workload.Report{}), End: 7}}
		r.Cluster.RefuseCommits(kerr.GroupAuthorizationFailed.Code)
		refusal := r.store.Write(r.T.Context(), entries)
		if refusal == nil {
			r.T.Fatal("error = nil, want a refusal")
		}
		r.Cluster.RefuseCommits(0)
		r.Is(r.store.Write(r.T.Context(), entries), refusal)
		time.Sleep(2 * Interval)
		r.Is(r.store.Write(r.T.Context(), entries), nil)
		r.Equal(r.Cluster.Committed(reportGroup, parttest.At(20)).Offset, 7)
	})
}

// Members of different releases compare their sums.
func TestChecksumIsFixed(t *testing.T) {
	const want uint64 = 0x1f477c7bd7487af0
	got := sumOf(0, 3)
	if got != want {
		t.Errorf("sum = %#x, want %#x", got, want)
	}
}
