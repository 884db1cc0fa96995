package rebalances

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

var oneRecord = embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}}

// produceToEach writes records to each of the first partitions of "orders".
func produceToEach(t *testing.T, cluster *embedded.Cluster, partitions int32, records int) {
	t.Helper()
	for p := range partitions {
		embeddedtest.Produce(t, cluster, "orders", p, records)
	}
}

// commitPositions is an OnRevoke that commits every processed record.
func commitPositions(ctx context.Context, r *callbacks.Revocation) error {
	offsets := map[strategy.TopicPartition]callbacks.Offset{}
	for p, next := range r.Positions {
		offsets[p] = callbacks.Offset{Offset: next}
	}
	return r.Commit(ctx, offsets)
}

// removeFromGroup makes the coordinator treat a member as unknown.
func removeFromGroup(cluster *embedded.Cluster, m *member) {
	id := m.Stats().Member
	embeddedtest.Inject(m.T, cluster.Fake(), kfake.Fault{
		Keys: apitest.Heartbeats, Err: kerr.UnknownMemberID,
		When: func(r kmsg.Request) bool {
			if heartbeat, ok := r.(*kmsg.ConsumerGroupHeartbeatRequest); ok {
				return heartbeat.MemberID == id
			}
			return r.(*kmsg.HeartbeatRequest).MemberID == id
		},
	})
}

// observe counts the requests of one kind, and lets them pass.
func observe(t *testing.T, cluster *embedded.Cluster, key kmsg.Key) *kfake.FaultHandle {
	t.Helper()
	return embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{key}, Observe: true, Count: -1})
}

// waitCallback waits for a callback, such as "revoke orders-0".
func waitCallback(m *member, call string) {
	m.T.Helper()
	m.Wait("the callback "+call, func() bool { return slices.Contains(m.Log, call) })
}

// expectCallbacks checks how many callbacks a member has had.
func expectCallbacks(m *member, want int) {
	m.T.Helper()
	if got := m.Noted(); len(got) != want {
		m.T.Errorf("%s: callbacks = %q, want %d", m.Name, got, want)
	}
}

// expectNoLoss checks that OnLost was never called.
func expectNoLoss(members ...*member) {
	for _, m := range members {
		m.T.Helper()
		if got := strings.Join(m.Noted(), "; "); strings.Contains(got, "lost") {
			m.T.Errorf("%s: callbacks = %q, want no loss", m.Name, got)
		}
	}
}
