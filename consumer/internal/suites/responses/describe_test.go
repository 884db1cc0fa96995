package responses

import (
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

func TestRestartedLeaderMustBeDescribed(t *testing.T) {
	type described = kmsg.DescribeGroupsResponseGroup
	for kind, test := range map[string]struct {
		edit  func(*described)
		joins int
	}{
		"complete":       {func(*described) {}, 1},
		"no members":     {func(g *described) { g.Members = nil }, 2},
		"another member": {func(g *described) { g.Members[0].MemberID = "other" }, 2},
	} {
		setting(t, kind, func(t *testing.T, s *stage, _ *sarama.Config) {
			s.config.InstanceID = "pod"
			s.config.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
			s.read()
			s.must(s.Close())
			<-s.Done
			s.SetEdit(func(x *exchange) {
				if r, ok := x.Request.(*kmsg.JoinGroupRequest); ok && r.MemberID == "" {
					joined := x.Forward().(*kmsg.JoinGroupResponse)
					joined.LeaderID, joined.Members = "pod-before", nil // unlike kfake, Kafka names the old leader
				}
				if _, ok := x.Request.(*kmsg.DescribeGroupsRequest); ok {
					test.edit(&x.Forward().(*kmsg.DescribeGroupsResponse).Groups[0])
				}
			})
			restarted := time.Now()
			s.Member = membertest.New(t, "successor")
			s.read()
			if joins, _ := sentOf[*kmsg.JoinGroupRequest](s, restarted); len(joins) != test.joins {
				t.Errorf("%d joins, want %d", len(joins), test.joins)
			}
		})
	}
}

func TestConsumerProtocolReadsWithoutDescribedMembers(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.config.GroupProtocol = consumer.GroupProtocolConsumer
		s.SetEdit(func(x *exchange) {
			if _, ok := x.Request.(*kmsg.ConsumerGroupDescribeRequest); ok {
				x.Forward().(*kmsg.ConsumerGroupDescribeResponse).Groups[0].Members = nil
			}
		})
		s.read()
		s.checkRecords(false)
		if sent, _ := sentOf[*kmsg.ConsumerGroupHeartbeatRequest](s, always); len(sent) > 30 {
			t.Errorf("%d heartbeats, want at most 30", len(sent))
		}
	})
}
