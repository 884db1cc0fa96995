package deadletter

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// metadataTimeout is how long a broker first has to respond with metadata.
	metadataTimeout = 5 * time.Second
	// metadataAge is when metadata is fetched again, to find new partitions.
	metadataAge = time.Minute
)

// A Producer writes the dead letters of one consumer or reader. It connects
// only when the first letter is sent. It is safe for concurrent use.
type Producer struct {
	conf     *sarama.Config
	metadata *metadata.Cache

	running context.Context // ends with Close
	stop    context.CancelFunc

	// lookup is a lock whose wait can be cancelled. It lets concurrent letters
	// share one Metadata request, and guards the fields below.
	lookup chan struct{}
	addrs  map[int32]string  // by node id
	queues map[string]*queue // by address
}

// New returns a producer that dials as conf says. The caller must close the
// connections of conf's dialer, and call Close.
func New(conf *sarama.Config, brokers *conn.Directory) *Producer {
	p := &Producer{
		conf: conf, metadata: metadata.New(conf, brokers, metadataTimeout),
		lookup: make(chan struct{}, 1), queues: map[string]*queue{},
	}
	p.running, p.stop = context.WithCancel(context.Background())
	return p
}

// Close fails the writes in flight. It does not block.
func (p *Producer) Close() {
	p.stop()
	p.metadata.Close()
}

// Closed reports whether Close was called.
func (p *Producer) Closed() bool { return p.running.Err() != nil }

// produce writes a letter to its partition's leader, and waits for the result.
func (p *Producer) produce(ctx context.Context, l Letter, failedAt time.Time) error {
	to, leader, err := p.route(ctx, l, failedAt)
	if err != nil {
		return err
	}
	attempt := write{ctx: ctx, to: to, record: l.Record}
	err = leader.send(attempt)

	// One bad record makes the broker reject its whole batch.
	if transport.KindOf(err) == transport.Rejected {
		attempt.alone = true
		err = leader.send(attempt)
	}

	// The size limit applies after compression, so the original may have passed
	// it only for that reason.
	if errors.Is(err, sarama.ErrMessageSizeTooLarge) {
		attempt.compressed = true
		if again := leader.send(attempt); !errors.Is(again, sarama.ErrUnsupportedCompressionType) {
			return again
		}
	}
	return err
}

// route returns a letter's partition, and the queue of its leader.
func (p *Producer) route(
	ctx context.Context, l Letter, failedAt time.Time,
) (to strategy.TopicPartition, leader *queue, err error) {
	select {
	case p.lookup <- struct{}{}:
		defer func() { <-p.lookup }()
	case <-ctx.Done():
		return to, nil, ctx.Err()
	}

	topic, err := p.describe(ctx, l.Topic, failedAt)
	if err != nil {
		return to, nil, err
	}
	chosen, err := p.choosePartition(topic, l.Record.Key)
	if err != nil {
		return to, nil, err
	}

	addr := p.addrs[chosen.Leader]
	if p.queues[addr] == nil {
		p.queues[addr] = newQueue(p.running, p.conf, addr)
	}
	return strategy.TopicPartition{Topic: l.Topic, Partition: chosen.Partition}, p.queues[addr], nil
}

// describe returns a topic's metadata from after failedAt.
func (p *Producer) describe(ctx context.Context, name string, failedAt time.Time) (*metadata.Topic, error) {
	topic := p.metadata.Topic(name)
	if topic == nil || !topic.Received.After(failedAt) || time.Since(topic.Received) > metadataAge {
		response, err := p.metadata.Refresh(ctx, []string{name}, nil)
		if err != nil {
			return nil, err
		}
		p.addrs = response.Addrs
		topic = response.Topics[name]
	}

	if topic == nil {
		return nil, sarama.ErrUnknownTopicOrPartition
	}
	return topic, topic.Err
}

// choosePartition chooses as Sarama's default partitioner does: by the key's
// hash, or else at random among the partitions that have a leader.
func (p *Producer) choosePartition(topic *metadata.Topic, key []byte) (*metadata.Partition, error) {
	candidates := topic.Partitions
	if key != nil && len(candidates) > 0 {
		keyed := &sarama.ProducerMessage{Key: sarama.ByteEncoder(key)}
		i, err := sarama.NewHashPartitioner(topic.Name).Partition(keyed, int32(len(candidates)))
		if err != nil {
			return nil, err
		}
		candidates = candidates[i : i+1]
	}

	leaderless := func(c metadata.Partition) bool { return p.addrs[c.Leader] == "" }
	candidates = slices.DeleteFunc(slices.Clone(candidates), leaderless)
	if len(candidates) == 0 {
		return nil, sarama.ErrLeaderNotAvailable
	}
	return &candidates[rand.IntN(len(candidates))], nil
}
