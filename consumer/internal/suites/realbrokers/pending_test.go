//go:build kafka

package realbrokers_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// An open transaction has a pending commit of offset 2 for partition 0 of the
// topic "held". The member must not read that partition until the transaction
// commits.
func TestKafkaPendingOffset(t *testing.T) {
	cluster := startKafka(t, kafkatest.Config{})
	for topic, partitions := range map[string]int{"held": 2, "other": 1} {
		cluster.place(t, topic, slices.Repeat([][]int32{{cluster.Brokers()[0].ID()}}, partitions)...)
		cluster.fill(t, topic, int32(partitions), 3)
	}
	for group, c := range map[string]*realCluster{"classic": cluster, "consumer": cluster.consumerProtocol()} {
		t.Run(group, func(t *testing.T) {
			commit := holdInTransaction(t, c, group)
			m := start(t, "a", c.config(group, "held", "other"), nil)
			m.WaitRecords(6)
			expectWaiting(t, m.Ready)
			if err := m.Subscribe([]string{"held"}, consumer.Pattern{}); err != nil {
				t.Fatal(err)
			}
			m.Wait("the revocation", func() bool { return slices.Contains(m.Log, "revoke other-0") })
			commit()
			began := time.Now()
			m.WaitRecords(7)
			t.Logf("held-0 started %v after the transaction; callbacks %q", time.Since(began), m.Noted())
			m.Closes()
			expectRecords(t, m, "held-0@2", "held-1@0", "held-1@1", "held-1@2", "other-0@0", "other-0@1", "other-0@2")
		})
	}
}

// holdInTransaction leaves an offset commit pending in an open transaction. It
// sends raw requests, because Sarama's producer sends offsets only when it
// commits the transaction.
func holdInTransaction(t *testing.T, c *realCluster, group string) (commit func()) {
	b := c.Brokers()[0]
	_ = b.Open(c.Config()) // it may be open already
	step := func(what string, f func() (sarama.KError, error)) {
		eventually(t, what, func() (string, bool) {
			code, err := f()
			return fmt.Sprint(code, err), err == nil && errors.Is(code, sarama.ErrNoError)
		})
	}
	c.coordinator(t, group)
	var id int64
	var epoch int16
	step("InitProducerId", func() (sarama.KError, error) {
		if err := c.RefreshTransactionCoordinator(group); err != nil {
			return 0, err
		}
		r, err := b.InitProducerID(&sarama.InitProducerIDRequest{
			TransactionalID: &group, TransactionTimeout: time.Minute,
		})
		if err != nil {
			return 0, err
		}
		id, epoch = r.ProducerID, r.ProducerEpoch
		return r.Err, nil
	})
	step("AddOffsetsToTxn", func() (sarama.KError, error) {
		r, err := b.AddOffsetsToTxn(&sarama.AddOffsetsToTxnRequest{
			TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, GroupID: group,
		})
		if err != nil {
			return 0, err
		}
		return r.Err, nil
	})
	step("TxnOffsetCommit", func() (sarama.KError, error) {
		r, err := b.TxnOffsetCommit(&sarama.TxnOffsetCommitRequest{
			TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, GroupID: group,
			Topics: map[string][]*sarama.PartitionOffsetMetadata{"held": {{Offset: 2}}},
		})
		if err != nil {
			return 0, err
		}
		return r.Topics["held"][0].Err, nil
	})
	return func() {
		step("EndTxn", func() (sarama.KError, error) {
			r, err := b.EndTxn(&sarama.EndTxnRequest{
				TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, TransactionResult: true,
			})
			if err != nil {
				return 0, err
			}
			return r.Err, nil
		})
	}
}
