//go:build kafka

package realbrokers_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// TestKafkaOneFault checks that a single fault neither skips nor holds up
// records.
func TestKafkaOneFault(t *testing.T) {
	startKafka(t, kafkatest.Config{}).tryAtOnce(t, []sharedTest{
		{"leader dies after the first sync", leaderDiesAfterFirstSync},
		{"topic appears while the static leader restarts", topicAppearsDuringRestart},
		{"commit stalls", commitStalls},
		{"slow lookup", readyAwaitsStarts},
		{"slow lookup, KIP-848", func(t *testing.T, c *realCluster) { readyAwaitsStarts(t, c.consumerProtocol()) }},
	})
}

// In leaderDiesAfterFirstSync, the leader of a large new group dies before it
// stores a start. The follower's handler writes to every partition, and must
// read all those records once it has taken over.
func leaderDiesAfterFirstSync(t *testing.T, c *realCluster) {
	const (
		topic      = "first-sync"
		partitions = 510 // a group counts as large above 500
	)
	c.Create(t, topic, partitions)
	if err := c.writeToAll(topic, partitions); err != nil { // these records precede the start
		t.Fatal(err)
	}
	latest := func(id string) consumer.Config {
		cfg := named(c, id, topic, topic)
		cfg.Start.From = callbacks.FromLatest
		return cfg
	}
	cfg := latest("leader")
	cfg.SessionTimeout = 30 * time.Minute // the maximum: only the test removes it
	cfg.CloseTimeout = time.Second        // it cannot reach the broker by then
	proxy := faultnet.Through(cfg.Sarama)
	bothJoined := make(chan struct{})
	proxy.SetEdit(func(x *faultnet.Exchange) {
		if x.Request.Key() != kmsg.SyncGroup.Int16() {
			return
		}
		select {
		case <-bothJoined: // the broker refuses an assignment without the follower
		case <-x.Closed():
			return
		}
		if x.Forward().(*kmsg.SyncGroupResponse).ErrorCode == 0 {
			proxy.Break(c.Addrs()[0], true)
		}
	})
	start(t, "leader", cfg, nil)
	c.waitJoined(t, topic, 1)
	write := sync.OnceValue(func() error { return c.writeToAll(topic, partitions) })
	follower := start(t, "follower", latest("follower"), func(context.Context, *consumer.Message) error {
		return write()
	})
	c.waitJoined(t, topic, 2)
	close(bothJoined)

	follower.Wait("partitions", func() bool { return follower.Count() > 0 })
	first := follower.Owned()[0].Partitions[0]
	c.produce(t, topic, first, 1)
	follower.WaitRecords(1)
	c.removeMember(t, topic, "leader")
	follower.WaitOwned(partitions)
	c.waitCommitted(t, topic, topic, partitions)
	want := []string{recordName(topic, first, 2)}
	for p := range int32(partitions) {
		want = append(want, recordName(topic, p, 1))
	}
	wantHandled(t, want, follower)
}

// In topicAppearsDuringRestart, only the follower sees a topic appear. The
// restarted leader must read its share of that topic from the first record too.
func topicAppearsDuringRestart(t *testing.T, c *realCluster) {
	const (
		group      = "restart"
		topic      = group + "-new"
		partitions = 4
		records    = 10
	)
	c.Create(t, group+"-old", 2)
	c.fill(t, group+"-old", 2, records) // these records precede the start
	static := func(id string) consumer.Config {
		cfg := tenants(c, id, group)
		cfg.InstanceID = id
		cfg.Start.From = callbacks.FromLatest
		return cfg
	}
	leader := start(t, "leader", static("leader"), nil)
	leader.WaitOwned(2)
	cfg := static("follower")
	proxy := faultnet.Through(cfg.Sarama)
	follower := start(t, "follower", cfg, nil)
	follower.WaitOwned(1)
	c.waitShared(t, group, 2, 2)
	leader.Closes()

	// The follower's stored starts would tell the leader that the topic is new,
	// if they happened to arrive before the leader fetches the offsets.
	proxy.SetEdit(func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.OffsetCommit.Int16() {
			x.Wait(time.Second)
		}
	})
	c.Create(t, topic, partitions)
	c.fill(t, topic, partitions, records)
	// On a cluster with many partitions, a follower seldom refreshes by itself.
	if err := follower.RefreshTopics(t.Context()); err != nil {
		t.Fatal(err)
	}
	follower.Polls("the new topic", func() bool { return slices.Contains(follower.Stats().Topics, topic) })
	restarted := start(t, "restarted", static("leader"), nil)
	c.waitShared(t, group, 2, 2+partitions)
	c.waitCommitted(t, group, topic, partitions)
	var want []string
	for p := range int32(partitions) {
		for offset := range int64(records) {
			want = append(want, recordName(topic, p, offset))
		}
	}
	wantHandled(t, want, leader, follower, restarted)
}

// In readyAwaitsStarts, a record is written as soon as a new group's only member
// is ready.
func readyAwaitsStarts(t *testing.T, c *realCluster) {
	topic := "ready" + string(c.protocol)
	c.Create(t, topic, 1)
	c.produce(t, topic, 0, 1) // this record precedes the start
	cfg := named(c, "a", topic, topic)
	cfg.Start.From, cfg.Commits = callbacks.FromLatest, consumer.CommitManual
	faultnet.Through(cfg.Sarama).SetEdit(func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.ListOffsets.Int16() {
			x.Wait(300 * time.Millisecond)
		}
	})
	a := start(t, "a", cfg, nil)
	a.Polls("readiness", func() bool { return a.Ready() == nil })
	c.produce(t, topic, 0, 1)
	a.WaitRecords(1)
	wantHandled(t, []string{recordName(topic, 0, 1)}, a)
}

// writeToAll appends one record to each partition. Handlers may call it.
func (c *realCluster) writeToAll(topic string, partitions int32) error {
	var list []*sarama.ProducerMessage
	for p := range partitions {
		list = append(list, &sarama.ProducerMessage{Topic: topic, Partition: p, Value: sarama.StringEncoder("x")})
	}
	return c.Producer.SendMessages(list)
}

// waitJoined waits until a classic group has n members, in any state.
func (c *realCluster) waitJoined(t *testing.T, group string, n int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d members of %s", n, group), func() (string, bool) {
		groups, err := c.Admin.DescribeConsumerGroups([]string{group})
		if err != nil {
			return err.Error(), false
		}
		return fmt.Sprint(len(groups[0].Members), " members"), len(groups[0].Members) == n
	})
}

// removeMember removes a client from a classic group, as the expiry of its
// session would.
func (c *realCluster) removeMember(t *testing.T, group, clientID string) {
	t.Helper()
	groups, err := c.Admin.DescribeConsumerGroups([]string{group})
	if err != nil {
		t.Fatal(err)
	}
	request := &kmsg.LeaveGroupRequest{Version: 3, Group: group}
	for id, m := range groups[0].Members {
		if m.ClientId == clientID {
			request.Members = append(request.Members, kmsg.LeaveGroupRequestMember{MemberID: id})
		}
	}
	resp, err := kafkatest.AskCoordinator[*kmsg.LeaveGroupResponse](t.Context(), c.Client, group, request)
	if err != nil {
		t.Fatal(err)
	}
	if resp.ErrorCode != 0 || len(resp.Members) != 1 || resp.Members[0].ErrorCode != 0 {
		t.Fatalf("LeaveGroup for %s = %+v, want one member removed", clientID, resp)
	}
}

// wantHandled checks that the members have handled these records and no others.
func wantHandled(t *testing.T, want []string, members ...*member) {
	t.Helper()
	var got []string
	for _, m := range members {
		got = append(got, m.Handled()...)
	}
	without := func(all, some []string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(r string) bool { return slices.Contains(some, r) })
	}
	sample := func(list []string) string { return strings.Join(list[:min(3, len(list))], ", ") }
	if skipped := without(want, got); len(skipped) > 0 {
		t.Errorf("%d of %d records were skipped, such as %s; want none", len(skipped), len(want), sample(skipped))
	}
	if early := without(got, want); len(early) > 0 {
		t.Errorf("%d records before the start were handled, such as %s; want none", len(early), sample(early))
	}
}
