package ranges

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

var (
	p0     = parttest.At(0)
	latest = callbacks.Start{From: callbacks.FromLatest}
	from   = partition.AtOffset
)

func to(offset int64) End { return End{Kind: AtOffset, Offset: offset} }

// first returns a range of partition 0.
func first(start callbacks.Start, end End) Range {
	return Range{Topic: parttest.Topic, Partitions: []int32{0}, From: start, End: end}
}

// read reads a range for ten seconds, and lets it go on. The journal gets each
// record's offset.
func read(r *parttest.Rig, want Range, opts Options) (s *Set, failures chan error) {
	ctx := r.Shutdown.Handlers
	failures = make(chan error, 100)
	r.Handle = func(_ *partition.Partition, offset int64) bool { r.Notef("%d", offset); return true }
	s = New(Options{
		Ranges: []Range{want}, WaitMissing: opts.WaitMissing, OutOfRange: opts.OutOfRange, StalledAfter: time.Second,
		Handlers: ctx, Reading: ctx, Sarama: r.Sarama, Fetcher: r.Fetcher, Client: r.Client, Topics: r.Metadata,
		Positions: &r.Positions, Log: r.Log, NewDispatcher: r.Dispatcher,
		CaughtUp:   func(*partition.Partition) bool { return true },
		Deleted:    func(*partition.Partition) bool { r.Notef("deleted"); return true },
		Fail:       func(err error) { failures <- err },
		RangeError: func(_ string, _ int32, err error) error { return err },
		ReadError:  func(_ strategy.TopicPartition, err error) error { return err },
		Events: Events{
			Events: r.TopicEvents(), Trouble: func(strategy.TopicPartition, error) {},
			StartOutOfRange: func(e fetch.OutOfRangeReport) { r.Notef("%d instead of %d", e.Next, e.Wanted) },
			Ended:           func(_ strategy.TopicPartition, next int64) { r.Notef("end %d", next) },
		},
	})
	r.Report = func(report fetch.Report) { s.Report(report) }
	watcher := topics.NewStatic(r.Metadata, []string{want.Topic}, time.Second, r.Log, s)
	r.Is(watcher.Start(ctx), nil)
	go watcher.Run(ctx)
	go s.FindOffsets(ctx)
	s.Start(nil)
	time.Sleep(10 * time.Second)
	return s, failures
}

// The partition has ten old records and two newer ones, and a commit at 9. One
// more record arrives while it is read.
func TestBounds(t *testing.T) {
	for name, test := range map[string]struct {
		from callbacks.Start
		end  End
		want string
	}{
		"offsets":     {from(3), to(6), "[3 4 5 end 6]"},
		"committed":   {callbacks.Start{}, End{Kind: Now}, "[9 10 11 end 12]"},
		"earliest":    {callbacks.Start{From: callbacks.FromEarliest}, to(2), "[0 1 end 2]"},
		"latest":      {latest, End{}, "[12]"},
		"empty":       {from(12), End{Kind: Now}, "[end 12]"},
		"future end":  {from(11), to(13), "[11 12 end 13]"},
		"from a time": {callbacks.Start{From: callbacks.FromTimestamp}, End{Kind: Now}, "[10 11 end 12]"},
		"to a time":   {from(8), End{Kind: AtTime}, "[8 9 end 10]"},
	} {
		t.Run(name, func(t *testing.T) {
			parttest.Run(t, func(r *parttest.Rig) {
				time.Sleep(time.Second)
				test.from.Time, test.end.Time = time.Now(), time.Now()
				r.Cluster.Produce(p0, 2)
				r.Cluster.SetCommitted(parttest.Group, p0, 9, "")
				s, failures := read(r, first(test.from, test.end), Options{})
				r.Equal(s.Incomplete(), name == "future end")
				r.Cluster.Produce(p0, 1)
				time.Sleep(time.Second)
				r.Equal(r.Take(), test.want)
				r.Equal(wait.Closed(s.Complete()), test.end.Kind != Never)
				r.Equal(s.CaughtUp(), true)
				r.Equal(len(failures), 0)
			})
		})
	}
}

func TestStartBeyondTheLog(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		_, failures := read(r, first(from(11), End{}), Options{})
		r.Is(<-failures, ErrInvalid)
	})
}

func TestCommitBeyondTheLog(t *testing.T) {
	for policy, want := range map[fetch.OutOfRange]string{fetch.Earliest: "0", fetch.Latest: "10", fetch.Fail: "-1"} {
		parttest.Run(t, func(r *parttest.Rig) {
			r.Cluster.SetCommitted(parttest.Group, p0, 50, "")
			_, failures := read(r, first(callbacks.Start{}, End{}), Options{OutOfRange: policy})
			r.Equal(r.Take()[0], want+" instead of 50")
			r.Equal(len(failures) > 0, policy == fetch.Fail)
		})
	}
}

func TestAddedPartitionIsReadFromItsBeginning(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		s, _ := read(r, Range{Topic: parttest.Topic, From: latest}, Options{})
		r.Cluster.AddPartitions(parttest.Topic, 1)
		r.Cluster.Produce(parttest.At(2), 2)
		time.Sleep(5 * time.Second)
		r.Expect("0", "1")
		r.Equal(len(s.Progress()), 3)
	})
}

func TestMissingTopic(t *testing.T) {
	for _, waits := range []bool{false, true} {
		parttest.Run(t, func(r *parttest.Rig) {
			s, failures := read(r, Range{Topic: "refunds"}, Options{WaitMissing: waits})
			r.Equal(len(failures) == 0, waits)
			r.Equal(s.CaughtUp(), false)
		})
	}
}

func TestRecreatedTopicStartsOver(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		read(r, first(latest, End{}), Options{WaitMissing: true})
		r.Cluster.DeleteTopic(parttest.Topic)
		r.Cluster.CreateTopic(parttest.Topic, 1)
		r.Cluster.Produce(p0, 2)
		time.Sleep(10 * time.Second)
		got := slices.DeleteFunc(r.Take(), func(entry string) bool { return strings.HasSuffix(entry, parttest.Topic) })
		r.Equal(got, "[deleted 0 1]")
	})
}

func TestUnreachableLeaderHoldsUpNoOther(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		r.Cluster.Isolate(1, true)
		s, _ := read(r, Range{Topic: parttest.Topic, From: from(9), End: End{Kind: Now}}, Options{})
		r.Expect("9", "end 10")
		r.Equal(s.Problems()[0], "consumer: the start offset of orders-1 is still unknown")
		r.Equal(s.Incomplete(), true)
		r.Cluster.Isolate(1, false)
		time.Sleep(time.Minute)
		r.Equal(wait.Closed(s.Complete()), true)
	})
}
