package transact

import (
	"errors"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// An Output collects the records that a handler produces. It is safe for
// concurrent use until the handler returns.
type Output struct {
	from  strategy.TopicPartition
	first int64
	most  int // maximum message size in bytes

	mu       sync.Mutex
	messages []*sarama.ProducerMessage
	bytes    int64
	ended    bool
}

var errNoMessage = errors.New("the message is nil")

// encoded encodes a key or value now, so that encoding cannot fail later.
func encoded(e sarama.Encoder) (sarama.Encoder, error) {
	if e == nil {
		return nil, nil
	}
	data, err := e.Encode()
	return sarama.ByteEncoder(data), err
}

// Produce buffers messages, which the session writes if the handler returns
// nil. Within each output partition, messages keep their order and follow those
// from earlier batches of the same input partition.
//
// Produce uses the Topic, Key, Value, Headers and Timestamp fields. It also
// uses Partition if Sarama is configured with a manual partitioner. It encodes
// keys and values before it returns. Do not modify the underlying data until
// Run returns.
//
// Produce accepts all of the messages or none. If you ignore its error, all of
// the messages are lost. Produce returns a [*ProduceError] if a message is nil,
// has no topic, cannot be encoded or is too large
// ([sarama.ErrMessageSizeTooLarge]). It returns [ErrEnded] after the handler
// has returned.
func (o *Output) Produce(messages ...*sarama.ProducerMessage) error {
	taken := make([]*sarama.ProducerMessage, 0, len(messages))
	var bytes int64
	for _, m := range messages {
		if m == nil {
			return &ProduceError{From: o.from, First: o.first, Err: errNoMessage}
		}
		own, err := o.check(m)
		if err != nil {
			return &ProduceError{Topic: m.Topic, From: o.from, First: o.first, Err: err}
		}
		bytes += int64(own.ByteSize(2))
		taken = append(taken, own)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ended {
		return ErrEnded
	}
	o.messages, o.bytes = append(o.messages, taken...), o.bytes+bytes
	return nil
}

// check validates a message and returns a copy that is ready to send.
func (o *Output) check(m *sarama.ProducerMessage) (*sarama.ProducerMessage, error) {
	if m.Topic == "" {
		return nil, sarama.ErrInvalidTopic
	}
	own := &sarama.ProducerMessage{Topic: m.Topic, Headers: m.Headers, Partition: m.Partition, Timestamp: m.Timestamp}
	var err error
	own.Key, err = encoded(m.Key)
	if err != nil {
		return nil, err
	}
	own.Value, err = encoded(m.Value)
	if err != nil {
		return nil, err
	}
	if own.ByteSize(2) > o.most {
		return nil, sarama.ErrMessageSizeTooLarge
	}
	return own, nil
}

// end makes later Produce calls fail. It returns the buffered messages and
// their total size.
func (o *Output) end() ([]*sarama.ProducerMessage, int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ended = true
	return o.messages, o.bytes
}
