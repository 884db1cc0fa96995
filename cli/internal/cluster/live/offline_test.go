package live_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// loseLeader answers requests for all topics with one topic, whose partition 1
// is offline.
func loseLeader(t *testing.T, c *embedded.Cluster, topic string) {
	addr := netip.MustParseAddrPort(c.Addrs()[0])
	embeddedtest.Control(t, c.Fake(), kmsg.Metadata, func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		if req.(*kmsg.MetadataRequest).Topics != nil {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = []kmsg.MetadataResponseBroker{{Host: addr.Addr().String(), Port: int32(addr.Port())}}
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: &topic, Partitions: []kmsg.MetadataResponseTopicPartition{
			{Partition: 0},
			{Partition: 1, Leader: -1, ErrorCode: kerr.LeaderNotAvailable.Code},
		}}}
		return resp, nil, true
	})
}

func TestOfflinePartitionHidesNoGroups(t *testing.T) {
	t.Parallel()
	c, client := sample(t)
	loseLeader(t, c, "unrelated")
	groups, err := live.List(t.Context(), client)
	if err != nil || len(groups) != 3 {
		t.Errorf("list: %+v, %v", groups, err)
	}
	results, err := (&live.Survey{Client: client}).Read(t.Context(), nil, func(int, int) {})
	if err != nil || len(results) != 3 {
		t.Errorf("survey: %+v, %v", results, err)
	}
	_, names, err := live.Coordinators(t.Context(), client, []string{"audit"})
	if err != nil || len(names) != 3 {
		t.Errorf("coordinators: %q, %v", names, err)
	}
}

func TestOfflineOffsetsPartitionIsReported(t *testing.T) {
	t.Parallel()
	c, client := sample(t)
	loseLeader(t, c, grouplog.Topic)
	reports := func(err error) bool {
		return err != nil && strings.Contains(err.Error(), "__consumer_offsets has no leader for 1 of its 2 partitions")
	}
	groups, err := live.List(t.Context(), client)
	if !reports(err) || len(groups) != 3 {
		t.Errorf("list: %+v, %v", groups, err)
	}
	results, err := (&live.Survey{Client: client}).Read(t.Context(), nil, func(int, int) {})
	if err != nil || len(results) != 4 || results[0].Name != live.AnyGroup || !reports(results[0].Err) {
		t.Errorf("all groups: %+v, %v", results, err)
	}
	results, err = (&live.Survey{Client: client}).Read(t.Context(), []string{"audit"}, func(int, int) {})
	if err != nil || len(results) != 1 || results[0].Group == nil {
		t.Errorf("a named group: %+v, %v", results, err)
	}
}
