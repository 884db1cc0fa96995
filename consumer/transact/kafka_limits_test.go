//go:build kafka

package transact_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

// TestKafkaLimits checks how sessions handle a real broker's quotas, size
// limits, codecs, ACLs and missing topics. Each case uses its own group and
// client id.
func TestKafkaLimits(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Config{Properties: map[string]string{
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",

		"socket.request.max.bytes":       "1000000",
		"quota.window.num":               "2",
		"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found": "true",
	}})
	const records = 1200
	client := c.Client()
	client.Create(t, in, 1)
	client.Create(t, out, 1)
	client.Produce(t, in, 0, slices.Repeat([]string{"x"}, records)...)
	if _, err := client.Coordinator("any"); err != nil {
		t.Fatal(err)
	}
	begin := func(t *testing.T, name string, timeout time.Duration, change func(int64, *sarama.ProducerMessage)) *run {
		cfg := realConfig(c.Addrs(), name, name)
		cfg.Timeout, cfg.Consumer.SessionTimeout = timeout, 10*time.Second
		return start(t, cfg, copyingTo(change))
	}
	allTo := func(topic string) func(int64, *sarama.ProducerMessage) {
		return func(_ int64, m *sarama.ProducerMessage) { m.Topic = topic; pad(m, 1000) }
	}
	awaitCommitted := func(t *testing.T, r *run) {
		embeddedtest.Eventually(t, "the session runs", func() bool { return r.Consumer().Owned() != nil })
		r.awaitCaughtUp()
		p := strategy.TopicPartition{Topic: in}
		if got, err := r.Consumer().Committed(t.Context(), []strategy.TopicPartition{p}); got[p].Offset != records {
			t.Errorf("committed %v, %v", got, err)
		}
	}
	// A reader gives up before this timeout, so only an abort lets it finish.
	const longTimeout = 10 * time.Minute
	wantFatal := func(t *testing.T, r *run, topic string, cause error) {
		err := r.Result()
		if e, ok := errors.AsType[*transact.ProduceError](err); !ok || e.Topic != topic || !errors.Is(err, cause) {
			t.Errorf("Run returns %v", err)
		}
		r.awaitUnready("topic " + topic)
		wantNoOpenTransaction(t, c.Addrs(), kafkatest.ClientConfig())
	}
	lastTo := func(topic string, bytes int) func(int64, *sarama.ProducerMessage) {
		return func(offset int64, m *sarama.ProducerMessage) {
			if offset == 399 {
				m.Topic = topic
				pad(m, bytes)
			}
		}
	}

	t.Run("quota", func(t *testing.T) {
		client.Create(t, "quota", 1)
		entity := []sarama.QuotaEntityComponent{{EntityType: sarama.QuotaEntityClientID, Name: "quota"}}
		quota := sarama.ClientQuotasOp{Key: "producer_byte_rate", Value: 200_000}
		if err := client.Admin.AlterClientQuotas(entity, quota, false); err != nil {
			t.Fatal(err)
		}
		awaitCommitted(t, begin(t, "quota", time.Second, allTo("quota")))
	})
	client.Create(t, "small", 1, "max.message.bytes=20000")
	t.Run("large backlog", func(t *testing.T) {
		const topics = 12
		topic := func(n int64) string { return fmt.Sprint("backlog-", n%topics) }
		for n := range int64(topics) {
			client.Create(t, topic(n), 1, "max.message.bytes=20000")
		}

		awaitCommitted(t, begin(t, "backlog", time.Minute, func(offset int64, m *sarama.ProducerMessage) {
			m.Topic = topic(offset)
			pad(m, 5000)
		}))

		written := 0
		for n := range int64(topics) {
			written += len(readTopic(t, c.Addrs(), kafkatest.ClientConfig(), topic(n), sarama.ReadUncommitted))
		}
		if written != records {
			t.Errorf("the logs have %d records, want %d and no aborted ones", written, records)
		}
	})
	t.Run("invalid record", func(t *testing.T) {
		client.Create(t, "compacted", 1, "cleanup.policy=compact")
		cfg := realConfig(c.Addrs(), "invalid", "invalid")
		cfg.Consumer.SessionTimeout, cfg.Consumer.Batch.MaxRecords = 10*time.Second, 1

		err := start(t, cfg, copyingTo(func(offset int64, m *sarama.ProducerMessage) {
			m.Topic = "compacted"
			if offset != 399 {
				m.Key = m.Value
			}
		})).Result()

		failed, ok := errors.AsType[*transact.ProduceError](err)
		if !ok || failed.First != 399 || !strings.Contains(err.Error(), "without key") {
			t.Errorf("Run() = %v, want the broker's reason for the input at offset 399", err)
		}
	})
	t.Run("before 1970", func(t *testing.T) {
		client.Create(t, "old", 1)
		millis := func(offset int64) int64 { return (offset - 10) * 1_000_000_000 }

		awaitCommitted(t, begin(t, "old", time.Minute, func(offset int64, m *sarama.ProducerMessage) {
			m.Topic, m.Timestamp = "old", time.UnixMilli(millis(offset))
		}))

		for offset, m := range readTopic(t, c.Addrs(), kafkatest.ClientConfig(), "old", sarama.ReadCommitted) {
			if got, want := m.Timestamp.UnixMilli(), millis(int64(offset)); got != want {
				t.Fatalf("Sarama reads the timestamp %d for record %d, want %d", got, offset, want)
			}
		}
	})
	t.Run("large record", func(t *testing.T) {
		wantFatal(t, begin(t, "record", longTimeout, lastTo("small", 30_000)), "small", sarama.ErrMessageSizeTooLarge)
	})
	for codec := sarama.CompressionGZIP; codec <= sarama.CompressionZSTD; codec++ {
		t.Run(codec.String(), func(t *testing.T) { // the broker decompresses each batch to validate it
			cfg := realConfig(c.Addrs(), codec.String(), codec.String())
			cfg.Consumer.SessionTimeout, cfg.Consumer.Sarama.Producer.Compression = 10*time.Second, codec
			awaitCommitted(t, start(t, cfg, copyingTo(allTo("small"))))
		})
	}
	t.Run("denied", func(t *testing.T) {
		client.Create(t, "denied", 1)
		err := client.Admin.CreateACLs([]*sarama.ResourceAcls{{
			ResourceType: sarama.AclResourceTopic, ResourceName: "denied",
			ResourcePatternType: sarama.AclPatternLiteral,
			Acls: []*sarama.Acl{{
				Principal: "User:*", Host: "*",
				Operation: sarama.AclOperationRead, PermissionType: sarama.AclPermissionAllow,
			}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		embeddedtest.Eventually(t, "the ACL applies", func() bool {
			_, _, err := client.Producer.SendMessage(&sarama.ProducerMessage{Topic: "denied"})
			return errors.Is(err, sarama.ErrTopicAuthorizationFailed)
		})
		wantFatal(t, begin(t, "denied", longTimeout, lastTo("denied", 1)), "denied", sarama.ErrTopicAuthorizationFailed)
	})
	t.Run("missing", func(t *testing.T) {
		r := begin(t, "missing", time.Minute, lastTo("missing", 1))
		r.awaitUnready("topic missing", "does not exist")
		client.Create(t, "missing", 1)
		awaitCommitted(t, r)
	})
}
