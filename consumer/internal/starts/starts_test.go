package starts_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Each test checks one invariant of the package comment. The rig's topic has
// two partitions of 10 records each. So a start at 10 is the log's end, and a
// start at 0 means that the partition counts as added.

func TestMain(m *testing.M) { embeddedtest.Main(m) }

var (
	first  = []strategy.TopicPartition{parttest.At(0)}
	second = []strategy.TopicPartition{parttest.At(1)}
	names  = []string{parttest.Topic}
)

// A member is a tracker that starts at the latest record. Its commits go to the
// journal and the cluster.
type member struct {
	*starts.Tracker
	*parttest.Rig
	guard   commitguard.Guard
	log     strings.Builder
	refusal wire.Code
}

func withMember(t *testing.T, manual bool, test func(*member)) {
	t.Helper()
	withStart(t, callbacks.Start{From: callbacks.FromLatest}, manual, test)
}

func withStart(t *testing.T, start callbacks.Start, manual bool, test func(*member)) {
	t.Helper()
	parttest.Run(t, func(r *parttest.Rig) {
		m := &member{Rig: r}
		m.Tracker = starts.New(starts.Options{
			Start: start, Manual: manual, Sarama: r.Sarama,
			Topics: r.TableOptions().Topics, Group: r.Client, Guard: &m.guard, Commit: m.commit,
			Log: slog.New(slog.NewTextHandler(&m.log, nil)), Names: partition.Ranges,
			Waiting: func() bool { return false }, Owned: func() []strategy.TopicPartitions { return nil },
			Sender: func() (groupclient.Sender, bool) { return groupclient.Sender{}, false },
			Stored: func(strategy.TopicPartition) {},
			Failed: func(failed map[strategy.TopicPartition]error) {
				for p := range failed {
					r.Notef("failed %d", p.Partition)
				}
			},
		})
		test(m)
	})
}

func (m *member) commit(_ context.Context, offsets []wire.Offset) (codes []wire.Code, _ error) {
	for _, o := range offsets {
		codes = append(codes, m.refusal)
		if m.refusal == wire.None {
			m.Notef("store %d@%d", o.Partition, o.Offset)
			m.Cluster.SetCommitted(parttest.Group, o.TopicPartition, o.Offset, o.Metadata)
		}
	}
	return codes, nil
}

// progress commits a partition as another member or a transaction would.
func (m *member) progress(p int32) {
	m.Cluster.SetCommitted(parttest.Group, parttest.At(p), 7, "")
}

func (m *member) expectStart(parts []strategy.TopicPartition, want int64) {
	m.T.Helper()
	result, err := m.Resolve(m.T.Context(), parts, starts.Patience{Timeout: time.Second})
	m.Is(err, nil)
	m.Equal(result.Starts[parts[0]].Start, partition.AtOffset(want))
}

func TestCheckComesBeforeTheSubscription(t *testing.T) {
	withMember(t, false, func(m *member) {
		m.Cluster.Ignore(kmsg.OffsetFetch)
		m.Refresh(m.T.Context())
		m.Equal(m.Unchecked(names), names)
		m.Cluster.Ignore()
		m.Refresh(m.T.Context())
		m.Equal(m.Unchecked(names), "[]")
		m.progress(0) // a later commit causes no guess
		m.Refresh(m.T.Context())
		m.expectStart(second, 10)
	})
}

func TestGuessIsLoggedOnce(t *testing.T) {
	withMember(t, false, func(m *member) {
		m.progress(0)
		m.Refresh(m.T.Context())
		m.Equal(m.Unstarted(), []starts.Unstarted{
			{Topic: parttest.Topic, Partitions: second, NeedsOffsets: true, Guessed: true},
		})
		m.refusal = wire.TopicAuthorizationFailed
		m.expectStart(second, 0)
		m.expectStart(second, 0)
		m.Equal(strings.Count(m.log.String(), "partitions=orders:1 records=10"), 1)
	})
}

// share plays a leader that gives the first partition to a member called "old",
// and the second to "new".
func (m *member) share(old, newcomer *protocol.Baselines) (hint protocol.UserData, needed map[string]bool) {
	var members []protocol.JoinMember
	for id, b := range map[string]*protocol.Baselines{"old": old, "new": newcomer} {
		data, err := (&protocol.UserData{Baselines: b}).AppendBinary(nil)
		m.Is(err, nil)
		s := protocol.Subscription{Version: protocol.Newest, Topics: names, UserData: data}
		metadata, err := s.AppendBinary(nil)
		m.Is(err, nil)
		members = append(members, protocol.JoinMember{ID: id, Metadata: metadata})
	}
	a := &strategy.Assignment{Members: map[string][]strategy.TopicPartitions{
		"old": strategy.ByTopic(first), "new": strategy.ByTopic(second),
	}}
	m.Check(m.T.Context(), names)
	hints := map[string]protocol.UserData{}
	needed = m.Share(protocol.DecodeJoin("range", members), a, hints)
	return hints["new"], needed
}

func TestKnowledgeEndsAGuess(t *testing.T) {
	var old *protocol.Baselines
	withMember(t, false, func(m *member) {
		m.Refresh(m.T.Context())
		old = m.Baselines(0, names)
	})
	withMember(t, false, func(leader *member) {
		leader.progress(0)
		leader.Refresh(leader.T.Context())
		own := leader.Baselines(0, names)
		leader.Equal(own.FirstAdded, []int32{protocol.UnknownBaseline})
		hint, needed := leader.share(old, own)
		leader.Equal(needed, "map[new:true old:false]")
		leader.Adopt(&hint)
		leader.expectStart(second, 10)
	})
}

// A needed hint blocks a conversion to the consumer protocol.
func TestTimestampNeedsNoHint(t *testing.T) {
	withStart(t, callbacks.Start{From: callbacks.FromTimestamp, Time: time.Unix(1, 0)}, false, func(leader *member) {
		leader.progress(0)
		leader.Refresh(leader.T.Context())
		_, needed := leader.share(leader.Baselines(0, names), nil)
		leader.Equal(needed, "map[new:false old:false]")
	})
}

func TestLastMemberStoresOnlyItsOwnStarts(t *testing.T) {
	withMember(t, false, func(m *member) {
		m.Refresh(m.T.Context())
		m.expectStart(first, 10)
		m.Cluster.Produce(parttest.At(1), 5)
		m.StoreAfterLeaving(m.T.Context(), nil)
		m.Equal(m.Cluster.Committed(parttest.Group, parttest.At(1)).Offset, -1)
		m.StoreAfterLeaving(m.T.Context(), second)
		m.Equal(m.Cluster.Committed(parttest.Group, parttest.At(1)).Offset, 10)
	})
}

func TestStartReplacesNoCommit(t *testing.T) {
	for name, c := range map[string]struct {
		act  func(*member)
		want []string
	}{
		"nothing happens": {func(*member) {}, []string{"store 1@10", "store 1@3"}},
		"it is committed": {func(m *member) { m.progress(1) }, nil},
		"a record is held": {func(m *member) {
			m.guard.BeginDelivery(m.T.Context(), parttest.At(1))
		}, nil},
		"a transaction is open": {func(m *member) {
			m.guard.BeginTransaction(second)
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withMember(t, true, func(m *member) {
				m.expectStart(second, 10)
				m.progress(0)
				c.act(m)
				m.Is(m.Flush(m.T.Context(), second), nil)
				m.Override(m.T.Context(), wire.Offset{TopicPartition: parttest.At(1), Offset: 3})
				m.Expect(c.want...)
			})
		})
	}
}

func TestRefusedStartStaysDue(t *testing.T) {
	withMember(t, false, func(m *member) {
		m.refusal = wire.TopicAuthorizationFailed
		m.expectStart(second, 10)
		m.Expect("failed 1")
		m.Equal(m.Due(second), second)
		m.refusal = wire.None
		m.Cluster.Produce(parttest.At(1), 5)
		m.Is(m.Flush(m.T.Context(), second), nil)
		m.Expect("store 1@10")
		m.Equal(m.Due(second), "[]")
	})
}

func TestManualStartIsDueAfterTheFirstCommit(t *testing.T) {
	withMember(t, true, func(m *member) {
		m.expectStart(second, 10)
		m.Equal(m.Due(second), "[]")
		m.Committed(wire.Offset{TopicPartition: parttest.At(0), TopicID: m.Metadata.ID(parttest.Topic)})
		m.Equal(m.Due(second), second)
		m.Expect()
	})
}

func TestStoredStartIsAnOffset(t *testing.T) {
	for firstAdded := range 3 {
		withMember(t, false, func(m *member) {
			m.Cluster.SetCommitted(parttest.Group, parttest.At(1), 0, fmt.Sprint("assignkit:first-added=", firstAdded))
			m.Cluster.DeleteRecords(parttest.At(1), 5)
			m.expectStart(second, 0)
		})
	}
}
