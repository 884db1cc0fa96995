package transact

import (
	"cmp"
	"fmt"
	"time"

	"github.com/IBM/sarama"
)

// A message is a valid [sarama.ProducerMessage], without the fields that are not
// written.
type message struct {
	topic      string
	key, value sarama.Encoder // a [sarama.ByteEncoder], or nil
	headers    []sarama.RecordHeader
	timestamp  time.Time
	partition  int32
	size       int // in bytes, as Sarama estimates it
}

// maxBytes returns the size limit of a topic's messages and batches.
func maxBytes(conf *sarama.Config, topic string) int {
	return cmp.Or(conf.Producer.TopicMaxMessageBytes[topic], conf.Producer.MaxMessageBytes)
}

// sizeError names the setting that a message exceeds.
func sizeError(conf *sarama.Config, topic string, size int) error {
	setting := "MaxMessageBytes"
	if _, ok := conf.Producer.TopicMaxMessageBytes[topic]; ok {
		setting = fmt.Sprintf("TopicMaxMessageBytes[%q]", topic)
	}
	return fmt.Errorf("a message of %d bytes exceeds Consumer.Sarama.Producer.%s (%d): %w",
		size, setting, maxBytes(conf, topic), sarama.ErrMessageSizeTooLarge)
}

// newMessage validates m, and encodes its key and value.
func newMessage(m *sarama.ProducerMessage, conf *sarama.Config) (own message, err error) {
	if m.Topic == "" {
		return own, sarama.ErrInvalidTopic
	}
	own = message{topic: m.Topic, headers: m.Headers, timestamp: m.Timestamp, partition: m.Partition}
	own.key, err = encoded(m.Key)
	if err != nil {
		return own, err
	}
	own.value, err = encoded(m.Value)
	if err != nil {
		return own, err
	}

	own.size = (&sarama.ProducerMessage{Key: own.key, Value: own.value, Headers: own.headers}).ByteSize(2)
	if own.size > maxBytes(conf, m.Topic) {
		return own, sizeError(conf, m.Topic, own.size)
	}
	return own, nil
}

// encoded encodes a key or value now, so that encoding cannot fail later.
func encoded(e sarama.Encoder) (sarama.Encoder, error) {
	if _, done := e.(sarama.ByteEncoder); done || e == nil {
		return e, nil
	}
	data, err := e.Encode()
	return sarama.ByteEncoder(data), err
}

// bytesOf returns the bytes of a message's key or value.
func bytesOf(e sarama.Encoder) []byte {
	data, _ := e.(sarama.ByteEncoder)
	return data
}

// copyTo overwrites to with the message.
func (m *message) copyTo(to *sarama.ProducerMessage) {
	*to = sarama.ProducerMessage{
		Topic: m.topic, Key: m.key, Value: m.value, Headers: m.headers, Timestamp: m.timestamp, Partition: m.partition,
	}
}
