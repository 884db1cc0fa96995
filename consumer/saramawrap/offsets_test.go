package saramawrap_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategy"
)

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// writeHourly gives partition 0 ten records, of which record 0 is from noon.
func (r *rig) writeHourly() {
	for i := range 10 {
		record := &sarama.ProducerMessage{Topic: r.name, Timestamp: noon.Add(time.Duration(i) * time.Hour)}
		embeddedtest.Send(r, r.addrs, sarama.NewConfig(), record)
	}
}

// The log has ten records, one for each hour from noon. So the first after
// 14:30 has offset 3. The group's offset is 5, or it has none.
func TestReadingBeginsAtTheStartFromOnAssign(t *testing.T) {
	type start = callbacks.Start
	tests := map[string]struct {
		start start
		want  int64
	}{
		"earliest":           {start: start{From: callbacks.FromEarliest}},
		"latest":             {start: start{From: callbacks.FromLatest}, want: 10},
		"back":               {start: start{From: callbacks.FromOffset, Offset: 2}, want: 2},
		"forward":            {start: start{From: callbacks.FromOffset, Offset: 8}, want: 8},
		"time":               {start: start{From: callbacks.FromTimestamp, Time: noon.Add(150 * time.Minute)}, want: 3},
		"time after the end": {start: start{From: callbacks.FromTimestamp, Time: noon.AddDate(1, 0, 0)}, want: 10},
		"time before 1970":   {start: start{From: callbacks.FromTimestamp, Time: time.UnixMilli(-1)}},
		"committed":          {want: 5},
	}
	for name, test := range tests {
		for kind, committed := range map[string]bool{"committed": true, "new": false} {
			if !committed && test.start == (start{}) {
				continue
			}
			t.Run(name+"/"+kind, func(t *testing.T) {
				r := newRig(t, 1, 0)
				r.writeHourly()
				if committed {
					r.commit(0, 5, "")
				}

				// Setup follows the lookup, so this record is after any start.
				s := setup{setup: func(sarama.ConsumerGroupSession) error {
					return r.cluster.Produce(r.Context(), r.name, 0, 1)
				}}
				s.adjust = func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest }
				s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
					return a.SetStart(r.at(0), test.start)
				}}
				a := r.start("a", s)
				a.WaitRecords(1)

				if got, want := a.Handled()[0], fmt.Sprint("orders-0@", test.want); got != want {
					t.Errorf("the first record is %s, want %s", got, want)
				}
			})
		}
	}
}

// A start offset that cannot be looked up must not become the committed offset.
func TestStartLookupFails(t *testing.T) {
	r := newRig(t, 1, 3)
	embeddedtest.Inject(t, r.cluster.Fake(),
		kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	s := setup{once: true}
	s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		return a.SetStart(r.at(0), callbacks.Start{From: callbacks.FromLatest})
	}}
	a := r.start("a", s)

	if err := a.Result(); !errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
		t.Errorf("Consume = %v, want the lookup's error", err)
	}
	a.expectSteps("assign revoke")
	if got := r.committed(0).Offset; got != -1 {
		t.Errorf("the committed offset = %d, want none", got)
	}
}

func TestListOffsets(t *testing.T) {
	r := newRig(t, 3, 4)
	list := []kmsg.Key{kmsg.ListOffsets}
	embeddedtest.Inject(t, r.cluster.Fake(),
		kfake.Fault{Keys: list, Topic: r.name, Partitions: []int32{1}, Err: kerr.NotLeaderForPartition, Count: 2})
	embeddedtest.Inject(t, r.cluster.Fake(),
		kfake.Fault{Keys: list, Topic: r.name, Partitions: []int32{2}, Err: kerr.LeaderNotAvailable, Count: -1})

	var ends map[strategy.TopicPartition]int64
	s := setup{once: true}
	s.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) (err error) {
		ends, err = a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
		return err
	}}
	err := r.start("a", s).Result()

	if want := map[strategy.TopicPartition]int64{r.at(0): 4, r.at(1): 4}; !maps.Equal(ends, want) {
		t.Errorf("ListOffsets = %v, want %v", ends, want)
	}
	if failure, ok := errors.AsType[*callbacks.PartitionError](err); !ok || failure.Partition != r.at(2) {
		t.Errorf("Consume = %v, want an error for partition 2", err)
	}
}

func TestListOffsetsRetriesAsOftenAsSarama(t *testing.T) {
	tests := map[string]struct {
		refusals     int
		wantRequests int32
		wantErr      error
	}{
		"no refusal":          {wantRequests: 1},
		"last retry succeeds": {refusals: 2, wantRequests: 3},
		"last retry fails":    {refusals: 3, wantRequests: 3, wantErr: sarama.ErrNotLeaderForPartition},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 0)
			s := setup{once: true, adjust: func(c *sarama.Config) { c.Metadata.Retry.Max = 2 }}
			var err error
			s.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
				_, err = a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
				return errStore // so that Sarama sends no lookup of its own
			}}
			var requests atomic.Int32
			s = through(s, func(x *faultnet.Exchange) {
				if x.Request.Key() == kmsg.ListOffsets.Int16() && int(requests.Add(1)) <= test.refusals {
					refuse(x, false)
				}
			})

			_ = r.start("a", s).Result()

			if got := requests.Load(); !errors.Is(err, test.wantErr) || got != test.wantRequests {
				t.Errorf("ListOffsets = %v after %d requests, want %v after %d",
					err, got, test.wantErr, test.wantRequests)
			}
		})
	}
}

func TestCommittedTellsOffsetZeroFromNone(t *testing.T) {
	r := newRig(t, 2, 0)
	r.commit(0, 0, "rewound")
	var committed map[strategy.TopicPartition]callbacks.Offset
	var s setup
	s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		committed = a.Committed
		return nil
	}}

	a := r.start("a", s)
	r.settle(a)
	a.stop()

	want := map[strategy.TopicPartition]callbacks.Offset{r.at(0): {Offset: 0, Metadata: "rewound"}}
	if !maps.Equal(committed, want) {
		t.Errorf("Committed = %v, want %v", committed, want)
	}
}

func TestCommitInOnRevoke(t *testing.T) {
	commits := []kmsg.Key{kmsg.OffsetCommit}
	saved := callbacks.Offset{Offset: 1, Metadata: "saved"}
	tests := map[string]struct {
		manual  bool
		fault   kfake.Fault
		refused error
	}{
		"automatic": {},
		"manual":    {manual: true},
		// Sarama's last commit must not put the mark back.
		"after a failed commit": {fault: kfake.Fault{Keys: commits, Err: kerr.CoordinatorLoadInProgress, Count: 2}},
		"coordinator moves":     {manual: true, fault: kfake.Fault{Keys: commits, Err: kerr.NotCoordinator, Count: 2}},
		"refused": {
			manual: true, refused: sarama.ErrOffsetMetadataTooLarge,
			fault: kfake.Fault{
				Keys: commits, Topic: "orders", Partitions: []int32{1}, Err: kerr.OffsetMetadataTooLarge,
			},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 3)
			if test.fault.Err != nil {
				embeddedtest.Inject(t, r.cluster.Fake(), test.fault)
			}
			var err error
			s := setup{adjust: func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = !test.manual }}
			s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, x *callbacks.Revocation) error {
				err = x.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{r.at(0): saved, r.at(1): saved})
				return nil
			}}

			a := r.start("a", s)
			a.WaitRecords(6)
			a.stop()

			if !errors.Is(err, test.refused) {
				t.Errorf("Commit = %v, want %v", err, test.refused)
			}
			if got := r.committed(0); got != saved {
				t.Errorf("the committed offset of partition 0 = %v, want %v", got, saved)
			}
			if failure, ok := errors.AsType[*callbacks.CommitError](err); ok && failure.Failed[r.at(0)] != nil {
				t.Errorf("Commit = %v, want only partition 1 to fail", err)
			}
		})
	}
}

// The commit may be past the session's first offset by now.
func TestPositionsAfterAReset(t *testing.T) {
	for name, offset := range map[string]int64{"to the session's first offset": 1, "to offset 0": 0} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 3)
			r.commit(0, 1, "")
			var positions map[strategy.TopicPartition]int64
			var s setup
			s.Callbacks = callbacks.Funcs{OnRevoke: func(_ context.Context, x *callbacks.Revocation) error {
				positions = x.Positions
				return nil
			}}
			a := r.start("a", s)
			a.WaitRecords(2)

			(*a.session.Load()).ResetOffset(r.name, 0, offset, "")
			a.stop()

			if want := map[strategy.TopicPartition]int64{r.at(0): offset}; !maps.Equal(positions, want) {
				t.Errorf("Positions = %v, want %v", positions, want)
			}
		})
	}
}

// A commit can arrive between Sarama's fetch and the wrapper's.
func TestStartAtALateCommit(t *testing.T) {
	r := newRig(t, 1, 10)
	r.commit(0, 5, "")
	var fetches atomic.Int32
	s := through(startingAt(5), func(x *faultnet.Exchange) {
		if x.Request.Key() != kmsg.OffsetFetch.Int16() || fetches.Add(1) > 1 {
			return
		}
		if response, ok := x.Forward().(*kmsg.OffsetFetchResponse); ok {
			response.Topics[0].Partitions[0].Offset = 2
		}
	})

	a := r.start("a", s)
	a.WaitRecords(1)

	if got := a.Handled()[0]; got != "orders-0@5" {
		t.Errorf("the first record is %s, want orders-0@5", got)
	}
}

// Without automatic commits, only the application commits.
func TestManualCommitsStayManual(t *testing.T) {
	r := newRig(t, 2, 3)
	embeddedtest.Forbid(t, r.cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.InvalidRequest})
	var positions map[strategy.TopicPartition]int64
	s := setup{adjust: func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false }}
	s.Callbacks = callbacks.Funcs{OnRevoke: func(_ context.Context, x *callbacks.Revocation) error {
		positions = x.Positions
		return nil
	}}
	a := r.start("a", s)
	a.WaitRecords(6)

	session := *a.session.Load()
	session.MarkOffset(r.name, 0, 1, "")  // Sarama ignores a mark that goes back
	session.ResetOffset(r.name, 0, 9, "") // and a reset that goes forward
	session.ResetOffset(r.name, 1, 2, "")
	session.MarkOffset("unclaimed", 0, 7, "")
	session.MarkOffset(r.name, 2, 7, "")
	session.ResetOffset(r.name, -1, 0, "")
	a.stop()

	if want := map[strategy.TopicPartition]int64{r.at(0): 3, r.at(1): 2}; !maps.Equal(positions, want) {
		t.Errorf("Positions = %v, want %v", positions, want)
	}
}

func stateWithoutAStart() callbacks.Callbacks {
	return &callbacks.PartitionState[int]{
		Save: func(context.Context, *callbacks.Revocation, strategy.TopicPartition, int) error { return nil },
	}
}

func TestSavedStateWithoutAStartIsRefused(t *testing.T) {
	s := setup{once: true}
	s.Callbacks = stateWithoutAStart()

	a := newRig(t, 1, 1).start("a", s)

	if err := a.Result(); !errors.Is(err, callbacks.ErrMisconfigured) {
		t.Errorf("Consume() = %v, want ErrMisconfigured", err)
	}
	a.expectSteps("assign revoke")
}

func TestSavedStateNeedsNoStartWithoutAutoCommit(t *testing.T) {
	s := setup{adjust: func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false }}
	s.Callbacks = stateWithoutAStart()

	a := newRig(t, 1, 1).start("a", s)

	a.WaitRecords(1)
	a.expectSteps("assign setup")
}
