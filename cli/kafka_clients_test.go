//go:build kafka

package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// java runs console consumers until the test ends. They commit nothing.
func (s *suite) java(t *testing.T, group, pattern string, members int, properties ...string) {
	t.Helper()
	for i := range members {
		args := []string{"--group", group, "--include", pattern}
		for _, p := range append([]string{"enable.auto.commit=false", fmt.Sprintf("client.id=%s-%d", group, i)}, properties...) {
			args = append(args, "--command-property", p)
		}
		s.Console(t, nil, args...)
	}
}

// franz runs a franz-go consumer, without auto-commit, until it is closed or
// the test ends.
func (s *suite) franz(t *testing.T, group, id string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(s.Addrs()...), kgo.ConsumerGroup(group), kgo.ClientID(id), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(200 * time.Millisecond),
	}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// commitOwned commits offsets for a franz-go member's partitions.
func commitOwned(t *testing.T, cl *kgo.Client, m *describedMember) {
	t.Helper()
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for topic, partitions := range m.Assignment {
		offsets[topic] = map[int32]kgo.EpochOffset{}
		for _, p := range partitions {
			if offset, ok := toCommit(topic, p); ok {
				offsets[topic][p] = kgo.EpochOffset{Epoch: -1, Offset: offset}
			}
		}
	}
	cl.CommitOffsetsSync(t.Context(), offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		if err != nil {
			t.Error(err)
			return
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					t.Errorf("committing %s:%d: %v", topic.Topic, p.Partition, err)
				}
			}
		}
	})
}

// sarama runs a Sarama consumer until the test ends. It commits its partitions
// once.
func (s *suite) sarama(t *testing.T, group, id, instance string, topics ...string) {
	t.Helper()
	conf := sarama.NewConfig()
	conf.ClientID = id
	conf.Consumer.Group.InstanceId = instance
	conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategySticky()}
	conf.Consumer.Offsets.AutoCommit.Enable = false
	s.Sarama(t, conf, group, topics, commitsOnce{})
}

type commitsOnce struct{}

func (commitsOnce) Setup(session sarama.ConsumerGroupSession) error {
	for topic, partitions := range session.Claims() {
		for _, p := range partitions {
			if offset, ok := toCommit(topic, p); ok {
				session.MarkOffset(topic, p, offset, "")
			}
		}
	}
	session.Commit()
	return nil
}

func (commitsOnce) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (commitsOnce) ConsumeClaim(session sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim) error {
	<-session.Context().Done()
	return nil
}

// A beater is a KIP-848 member whose heartbeats the test sends by hand.
type beater struct {
	cl            *kgo.Client
	group, member string
	topics        []string // subscription
	pattern       string   // subscription regex
	epoch         int32
	given         []kmsg.ConsumerGroupHeartbeatRequestTopic // latest assignment
}

// beater makes a member, which has yet to join.
func (s *suite) beater(t *testing.T, group, member string) *beater {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Addrs()...), kgo.ClientID(member))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return &beater{cl: cl, group: group, member: member}
}

// beat sends one heartbeat. The first joins the group, and later ones
// acknowledge the latest assignment.
func (b *beater) beat(t *testing.T) {
	t.Helper()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group = b.group
	req.MemberID = b.member
	req.MemberEpoch = b.epoch
	req.RebalanceTimeoutMillis = int32((5 * time.Minute).Milliseconds())
	req.SubscribedTopicNames = b.topics
	if b.pattern != "" {
		req.SubscribedTopicRegex = &b.pattern
	}
	req.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, b.given...) // nil would mean unchanged
	resp, err := req.RequestWith(t.Context(), b.cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		t.Fatalf("heartbeat of %s: %v", b.member, err)
	}
	b.epoch = resp.MemberEpoch
	if resp.Assignment == nil { // the assignment has not changed
		return
	}
	b.given = b.given[:0]
	for _, given := range resp.Assignment.Topics {
		topic := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		topic.TopicID, topic.Partitions = given.TopicID, given.Partitions
		b.given = append(b.given, topic)
	}
}

// has counts the assigned partitions.
func (b *beater) has() int {
	n := 0
	for _, topic := range b.given {
		n += len(topic.Partitions)
	}
	return n
}

// until sends heartbeats until the assignment has the given number of
// partitions. It does not acknowledge that assignment.
func (b *beater) until(t *testing.T, partitions int) {
	t.Helper()
	eventually(t, func() bool {
		b.beat(t)
		return b.has() == partitions
	}, func() string { return fmt.Sprintf("%+v", b) })
}

// block extracts one group's table from the output of Kafka's tool.
func block(t *testing.T, text, group string) string {
	t.Helper()
	for part := range strings.SplitSeq(text, "\n\n") {
		if _, rows, ok := strings.Cut(strings.TrimSpace(part), "\n"); ok && strings.HasPrefix(rows, group+" ") {
			return strings.TrimSpace(part) + "\n"
		}
	}
	t.Fatalf("there is no table of %s:\n%s", group, text)
	return ""
}
