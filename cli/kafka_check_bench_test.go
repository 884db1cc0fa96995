//go:build kafka

package cli

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// BenchmarkKafkaCheck alternates between "assignctl group check" and
// kafka-consumer-groups, each run as a process. There are 500 groups, each with
// one member and 12 lagging partitions. The newest record is a minute old.
func BenchmarkKafkaCheck(b *testing.B) {
	const (
		groups     = 500
		topics     = 20
		partitions = 12
	)
	program := filepath.Join(b.TempDir(), "assignctl")
	if out, err := exec.CommandContext(b.Context(), "go", "build", "-o", program,
		"../cmd/assignctl").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	cluster := kafkatest.Start(b, kafkatest.Config{Properties: map[string]string{"offsets.topic.num.partitions": "50"}})
	client := cluster.Client()
	producer, err := sarama.NewSyncProducerFromClient(client)
	if err != nil {
		b.Fatal(err)
	}
	defer producer.Close()
	for t := range topics {
		client.Create(b, fmt.Sprint("topic-", t), partitions)
		var records []*sarama.ProducerMessage
		for i := range int32(2 * partitions) {
			records = append(records, &sarama.ProducerMessage{
				Topic: fmt.Sprint("topic-", t), Partition: i / 2, Timestamp: time.Now().Add(-time.Minute),
			})
		}
		if err := producer.SendMessages(records); err != nil {
			b.Fatal(err)
		}
	}
	for g := range groups {
		for joinAlone(client, fmt.Sprint("group-", g), fmt.Sprint("topic-", g%topics), partitions) != nil {
			if b.Elapsed() > 2*patience { // a new coordinator takes a moment to load
				b.Fatal("joining failed")
			}
		}
	}
	var ours, kafkas time.Duration
	for b.Loop() {
		began := time.Now()
		out, err := exec.CommandContext(b.Context(), program, "group", "check", "--brokers",
			cluster.Addrs()[0]).CombinedOutput()
		if err != nil || !strings.HasSuffix(string(out), "500 groups checked, 0 findings\n") {
			b.Fatalf("%v: %s", err, out)
		}
		ours, began = ours+time.Since(began), time.Now()
		if _, err := cluster.ConsumerGroups(b.Context(), "--describe", "--all-groups"); err != nil {
			b.Fatal(err)
		}
		kafkas += time.Since(began)
	}
	b.ReportMetric(ours.Seconds()/float64(b.N), "check-s")
	b.ReportMetric(kafkas.Seconds()/float64(b.N), "kafka-s")
	b.ReportMetric(ours.Seconds()/kafkas.Seconds(), "ratio")
}

// joinAlone makes a group whose only member owns a topic and has committed offset 1.
func joinAlone(client sarama.Client, group, topic string, partitions int32) error {
	coordinator, err := client.Coordinator(group)
	if err != nil {
		return err
	}
	join := &sarama.JoinGroupRequest{
		Version: 2, GroupId: group, ProtocolType: "consumer", SessionTimeout: 1_800_000, RebalanceTimeout: 1000,
	}
	if err := join.AddGroupProtocolMetadata("range",
		&sarama.ConsumerGroupMemberMetadata{Topics: []string{topic}}); err != nil {
		return err
	}
	joined, err := coordinator.JoinGroup(join)
	if err != nil {
		return err
	}
	if joined.Err != sarama.ErrNoError {
		return joined.Err
	}
	sync := &sarama.SyncGroupRequest{Version: 2, GroupId: group, GenerationId: joined.GenerationId,
		MemberId: joined.MemberId}
	commit := &sarama.OffsetCommitRequest{
		Version: 5, ConsumerGroup: group, ConsumerGroupGeneration: joined.GenerationId, ConsumerID: joined.MemberId,
	}
	owned := &sarama.ConsumerGroupMemberAssignment{Topics: map[string][]int32{}}
	for p := range partitions {
		owned.Topics[topic] = append(owned.Topics[topic], p)
		commit.AddBlock(topic, p, 1, 0, "")
	}
	if err := sync.AddGroupAssignmentMember(joined.MemberId, owned); err != nil {
		return err
	}
	if _, err := coordinator.SyncGroup(sync); err != nil {
		return err
	}
	_, err = coordinator.CommitOffset(commit)
	return err
}
