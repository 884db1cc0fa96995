package responses

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// inOnAssign runs f in the consumer's first OnAssign. The consumer must then read
// as usual.
func (s *stage) inOnAssign(f func(context.Context, *callbacks.Assignment)) {
	s.config.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
		f(ctx, a)
		s.SetEdit(nil)
		return nil
	}}
	s.read()
	s.checkRecords(false)
}

func TestAssignmentListsOffsets(t *testing.T) {
	for kind, test := range map[string]struct {
		at        callbacks.Start
		want      int64
		perLeader int
	}{
		"earliest": {callbacks.Start{From: callbacks.FromEarliest}, 0, 1},
		"latest":   {callbacks.Start{From: callbacks.FromLatest}, 5, 1},
		"past":     {callbacks.Start{From: callbacks.FromTimestamp, Time: time.UnixMilli(-1)}, 0, 2},
		"future":   {callbacks.Start{From: callbacks.FromTimestamp, Time: time.Unix(1<<33, 0)}, 5, 2},
	} {
		setting(t, kind, func(t *testing.T, s *stage, _ *sarama.Config) {
			s.inOnAssign(func(ctx context.Context, a *callbacks.Assignment) {
				found, err := a.ListOffsets(ctx, test.at)
				for _, p := range partitions {
					if got, ok := found[p]; !ok || got != test.want || err != nil {
						t.Errorf("ListOffsets = %v, %v; want %d for %s", found, err, test.want, name(p))
					}
				}
				if sent, _ := sentOf[*kmsg.ListOffsetsRequest](s, always); len(sent) != 2*test.perLeader {
					t.Errorf("%d requests to two leaders, want %d each", len(sent), test.perLeader)
				}
			})
		})
	}
}

func TestAssignmentFollowsAMovedLeader(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.inOnAssign(func(ctx context.Context, a *callbacks.Assignment) {
			moving := s.cluster.MoveTopicPartition(victim.Topic, victim.Partition, 1)
			found, err := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
			if err := errors.Join(moving, err); err != nil || found[victim] != 5 {
				t.Errorf("ListOffsets = %v, %v; want 5 for %s", found, err, name(victim))
			}
		})
	})
}

func TestAssignmentListsBesideAFault(t *testing.T) {
	lonely := partitions[3] // its leader has no other partition
	leaderless := func(x *exchange) {
		r, ok := x.Forward().(*kmsg.MetadataResponse)
		for i := 0; ok && i < len(r.Topics); i++ {
			for j := range r.Topics[i].Partitions {
				if p := &r.Topics[i].Partitions[j]; p.Leader == 1 {
					p.Leader, p.ErrorCode = -1, int16(sarama.ErrLeaderNotAvailable)
				}
			}
		}
	}
	silent := func(x *exchange) {
		if r, ok := x.Request.(*kmsg.ListOffsetsRequest); ok && len(r.Topics) == 1 {
			<-x.Closed()
		}
	}
	for kind, test := range map[string]struct {
		edit            func(*exchange)
		timeout, within time.Duration
		want            error
	}{
		"no leader":     {leaderless, time.Minute, 3 * time.Second, sarama.ErrLeaderNotAvailable},
		"silent leader": {silent, time.Minute, 10 * time.Second, conn.ErrSilent},
		"context ends":  {silent, time.Second, time.Second, context.DeadlineExceeded},
		"backoff ends":  {leaderless, time.Second, time.Second, context.DeadlineExceeded},
	} {
		setting(t, kind, func(t *testing.T, s *stage, _ *sarama.Config) {
			s.SetEdit(test.edit)
			s.inOnAssign(func(ctx context.Context, a *callbacks.Assignment) {
				ctx, cancel := context.WithTimeout(ctx, test.timeout)
				defer cancel()
				began := time.Now()
				found, err := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
				took := time.Since(began)
				failed, ok := errors.AsType[*callbacks.PartitionError](err)
				if !ok || failed.Partition != lonely || !errors.Is(err, test.want) || took > test.within {
					t.Errorf("after %v: %v; want %q for %s within %v", took, err, test.want, name(lonely), test.within)
				}
				if len(found) != 3 || found[victim] != 5 {
					t.Errorf("ListOffsets = %v, want the other three partitions", found)
				}
			})
		})
	}
}

func TestAssignmentSendsTheLeaderEpoch(t *testing.T) {
	for kind, test := range map[string]struct {
		code  sarama.KError // the response to a request with an epoch
		lasts time.Duration
		want  error
	}{
		"stale metadata": {sarama.ErrFencedLeaderEpoch, time.Hour, nil},
		"late leader":    {sarama.ErrUnknownLeaderEpoch, 4 * time.Second, nil},
		"stale leader":   {sarama.ErrUnknownLeaderEpoch, time.Hour, sarama.ErrUnknownLeaderEpoch},
	} {
		inBothProtocols(t, kind, func(t *testing.T, s *stage) {
			s.inOnAssign(func(ctx context.Context, a *callbacks.Assignment) {
				began := time.Now()
				s.SetEdit(func(x *exchange) {
					r, ok := x.Request.(*kmsg.ListOffsetsRequest)
					if ok && r.Topics[0].Partitions[0].CurrentLeaderEpoch >= 0 && time.Since(began) < test.lasts {
						refuseLookup(x, test.code)
					}
				})
				found, err := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
				if !errors.Is(err, test.want) {
					t.Errorf("ListOffsets = %v, %v; want error %v", found, err, test.want)
				}
			})
			sent, _ := sentOf[*kmsg.ListOffsetsRequest](s, always)
			topic := sent[0].Topics[0]
			want := s.cluster.PartitionInfo(topic.Topic, topic.Partitions[0].Partition).Epoch
			if got := topic.Partitions[0].CurrentLeaderEpoch; got != want {
				t.Errorf("leader epoch = %d, want %d", got, want)
			}
		})
	}
}
