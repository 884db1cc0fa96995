package dropin

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A starter is an eager member whose OnAssign sets the start offset of
// partition 0.
type starter struct {
	*testMember
	rig      *parttest.Rig
	sessions *Sessions
	hooks    callbacks.Callbacks
}

func newStarter(r *parttest.Rig, start callbacks.Start) *starter {
	d := New(Options{
		Config: r.Sarama, Restart: true, Group: &Group{},
		Send: func(err error) bool {
			r.Fail(err)
			return true
		},
		GetOffset: func(context.Context, strategy.TopicPartition, int64) (int64, error) {
			return 0, errors.New("unexpected offset lookup")
		},
	})
	m := newTestMember(r, func(w *partition.Worker) partition.Dispatcher { return d.Dispatcher(w, nil, nil) })
	d.Bind(m.Member)
	hooks := d.Callbacks(callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		return a.SetStart(parttest.At(0), start)
	}})
	return &starter{testMember: m, rig: r, sessions: d, hooks: hooks}
}

// assign gives the member the partition. It sets no OnReset function, which the
// rig cannot call.
func (s *starter) assign() {
	parts := []strategy.TopicPartition{parttest.At(0)}
	s.Table.Track(parts, partition.Offsets{})
	s.Table.Add(parts)
	a := &callbacks.Assignment{Generation: s.Generation, Added: strategy.ByTopic(parts)}
	s.rig.Is(s.hooks.Assigned(s.Shutdown.Callbacks, a), nil)
	s.Table.SetStarts(parts, partition.Offsets{}, a.End(), nil)
	s.Table.Start(parts)
}

// consume runs one session that marks nothing, and then revokes the partition.
// It returns the offsets that the handler received.
func (s *starter) consume() (offsets []int64) {
	r := s.rig
	h := journalHandler{Journal: r.Journal}
	h.Consume = func(_ sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
		for message := range c.Messages() {
			offsets = append(offsets, message.Offset)
		}
		return nil
	}
	result := make(chan error, 1)
	go func() {
		_, err := s.sessions.Consume(r.T.Context(), r.T.Context(), []string{parttest.Topic}, h)
		result <- err
	}()
	time.Sleep(time.Second)
	s.sessions.Rebalancing()
	s.Revoke(s.hooks, parttest.At(0))
	r.Is(<-result, nil)
	return offsets
}

// After a missed generation, another member may have read the partition.
func TestPositionIsCarriedOnlyIntoTheNextGeneration(t *testing.T) {
	for generation, want := range map[int32][]int64{2: {10, 11, 12}, 3: nil} {
		parttest.Run(t, func(r *parttest.Rig) {
			s := newStarter(r, callbacks.Start{From: callbacks.FromLatest})
			s.assign()
			s.consume()
			r.Cluster.Produce(parttest.At(0), 3)
			s.Generation = generation
			s.assign()
			got := s.consume()
			if !slices.Equal(got, want) {
				r.T.Errorf("offsets in generation %d = %v, want %v", generation, got, want)
			}
		})
	}
}

func TestNewClaimRepeatsAFetchThatWasOutOfRange(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		s := newStarter(r, partition.AtOffset(12))
		s.assign()
		time.Sleep(time.Second) // the first fetch finds the start out of range
		r.Cluster.Produce(parttest.At(0), 4)
		got, want := s.consume(), []int64{12, 13}
		if !slices.Equal(got, want) {
			r.T.Errorf("offsets = %v, want %v", got, want)
		}
	})
}

func TestNewClaimRepeatsAFetchThatFailed(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		s := newStarter(r, partition.AtOffset(8))
		r.Cluster.Ignore(kmsg.Fetch)
		s.assign()
		time.Sleep(time.Second)
		current, _ := s.Table.Worker(parttest.At(0)).CurrentFetch()
		embeddedtest.Eventually(r.T, "the fetch times out", func() bool { return current.State().Err != nil })
		r.Cluster.Ignore()
		got, want := s.consume(), []int64{8, 9}
		if !slices.Equal(got, want) {
			r.T.Errorf("offsets = %v, want %v", got, want)
		}
	})
}
