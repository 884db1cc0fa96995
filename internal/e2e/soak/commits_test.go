//go:build kafka && soak && linux

package soak

import (
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// awaitCommits waits until the group has committed all records that the topic
// has now. It returns the partitions' end offsets.
func (s *stage) awaitCommits() map[int32]int64 {
	client := s.cluster.Client() // a new client has no stale connections to restarted brokers
	ends := map[int32]int64{}
	for p := range s.partitions.Load() {
		s.await(fmt.Sprint("the end of partition ", p), func() bool {
			end, err := client.GetOffset(topic, p, sarama.OffsetNewest)
			ends[p] = end
			return err == nil
		})
	}

	s.await("the group to commit the end of every partition", func() bool {
		offsets, err := client.Admin.ListConsumerGroupOffsets(group, nil)
		if err != nil {
			return false
		}
		for p, end := range ends {
			if block := offsets.GetBlock(topic, p); block == nil || block.Offset < end {
				return false
			}
		}
		return true
	})
	return ends
}

// journalCommits copies the group's commits from __consumer_offsets to the
// journal. Sampling them with OffsetFetch would not do, because a new
// coordinator may briefly return older offsets than its predecessor.
func (s *stage) journalCommits(client *kafkatest.Client) error {
	const log = "__consumer_offsets"
	partitions, err := client.Partitions(log)
	if err != nil {
		return err
	}
	var hash int32 // Java's string hash, which selects the group's partition
	for _, r := range group {
		hash = 31*hash + r
	}
	partition := max(hash, -hash) % int32(len(partitions))
	end, err := client.GetOffset(log, partition, sarama.OffsetNewest)
	if err != nil {
		return err
	}

	reader, err := sarama.NewConsumerFromClient(client.Client)
	if err != nil {
		return err
	}
	defer reader.Close()
	records, err := reader.ConsumePartition(log, partition, sarama.OffsetOldest)
	if err != nil {
		return err
	}
	defer records.Close()

	for next := int64(0); next < end; {
		var record *sarama.ConsumerMessage
		select {
		case record = <-records.Messages():
		case <-time.After(patience):
		}
		if record == nil {
			return fmt.Errorf("%s was read up to offset %d, want %d", log, next, end)
		}
		next = record.Offset + 1

		// Keys with a version above 1 are not offset commits.
		var key kmsg.OffsetCommitKey
		if key.ReadFrom(record.Key) != nil || key.Version > 1 || key.Group != group {
			continue
		}
		var value kmsg.OffsetCommitValue
		if err := value.ReadFrom(record.Value); err != nil {
			return fmt.Errorf("%s at offset %d: %w", log, record.Offset, err)
		}
		s.journal.add(entry{Kind: committed, Partition: key.Partition, Offset: value.Offset})
	}
	return nil
}
