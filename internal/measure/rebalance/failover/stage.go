package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// A cluster is a Kafka cluster whose brokers the program can kill.
type cluster struct {
	addrs    []string
	config   *sarama.Config // how clients connect; nil for the defaults
	takeOver time.Duration  // the approximate time for a coordinator failover
	shortest time.Duration  // the brokers' minimum session timeout
	kill     func(ctx context.Context, broker int32) error
}

// partitions is the size of the experiment's topic.
const partitions = 4

// tick is the interval between checks of a condition.
const tick = 20 * time.Millisecond

// A stage holds the experiment's topic and producer, and the id of the broker
// to kill. That broker leads none of the topic's partitions.
type stage struct {
	client   sarama.Client
	admin    sarama.ClusterAdmin
	producer sarama.AsyncProducer
	topic    string // the topic's name, which is also the prefix of the group names
	victim   int32
	written  chan struct{} // closed when the producer has stopped
}

// openStage sets up the experiment with a new topic of the given name. The
// caller must close the result after ctx has ended.
func openStage(ctx context.Context, at cluster, name string) (s *stage, err error) {
	conf := sarama.NewConfig()
	if at.config != nil {
		conf.Net = at.config.Net
	}
	conf.Version = sarama.V2_8_0_0
	conf.Producer.Partitioner, conf.Producer.Return.Successes = sarama.NewManualPartitioner, true
	s = &stage{topic: name, written: make(chan struct{})}
	s.client, err = sarama.NewClient(at.addrs, conf)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = s.client.Close() // the earlier error is returned
		}
	}()
	s.admin, err = sarama.NewClusterAdminFromClient(s.client)
	if err != nil {
		return nil, err
	}
	s.producer, err = sarama.NewAsyncProducerFromClient(s.client)
	if err != nil {
		return nil, err
	}
	if err := s.create(ctx); err != nil {
		return nil, errors.Join(err, s.producer.Close())
	}
	go s.write(ctx)
	return s, nil
}

// create creates the topic, with no replica on the broker that will be killed.
func (s *stage) create(ctx context.Context) (err error) {
	s.victim, err = s.coordinator(ctx, s.topic)
	if err != nil {
		return err
	}
	var others []int32
	for _, b := range s.client.Brokers() {
		if b.ID() != s.victim {
			others = append(others, b.ID())
		}
	}
	if len(others) < 2 {
		return fmt.Errorf("the cluster has %d brokers; at least three are needed", len(others)+1)
	}
	detail := &sarama.TopicDetail{NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: map[int32][]int32{}}
	for p := range int32(partitions) {
		detail.ReplicaAssignment[p] = []int32{others[p%2], others[(p+1)%2]}
	}
	if err := s.admin.CreateTopic(s.topic, detail, false); err != nil {
		return fmt.Errorf("creating topic %s: %w", s.topic, err)
	}
	return poll.Until(ctx, tick, "the new topic can be written to", func() bool {
		list, err := s.client.WritablePartitions(s.topic)
		if err == nil && len(list) == partitions {
			return true
		}
		_ = s.client.RefreshMetadata(s.topic)
		return false
	})
}

// coordinator returns a group's coordinator. On a new cluster, it may have to
// wait for one.
func (s *stage) coordinator(ctx context.Context, group string) (id int32, err error) {
	waited := poll.Until(ctx, tick, "group "+group+" has a coordinator", func() bool {
		err = s.client.RefreshCoordinator(group)
		if err != nil {
			return false
		}
		var b *sarama.Broker
		b, err = s.client.Coordinator(group)
		if err == nil {
			id = b.ID()
		}
		return err == nil
	})
	if waited != nil {
		return 0, errors.Join(waited, err)
	}
	return id, nil
}

// groups returns n group names whose coordinator is the broker that will be
// killed.
func (s *stage) groups(ctx context.Context, n int) (names []string, err error) {
	for i := 0; len(names) < n; i++ {
		name := s.topic + "-" + strconv.Itoa(i)
		id, err := s.coordinator(ctx, name)
		if err != nil {
			return nil, err
		}
		if id == s.victim {
			names = append(names, name)
		}
	}
	return names, nil
}

// write writes a record to each partition every 10 ms, until ctx ends.
func (s *stage) write(ctx context.Context) {
	defer close(s.written)
	const order = sarama.StringEncoder("order")
	for ctx.Err() == nil {
		for p := range int32(partitions) {
			s.producer.Input() <- &sarama.ProducerMessage{Topic: s.topic, Partition: p, Value: order}
		}
		for range partitions {
			select {
			case <-s.producer.Successes():
			case <-s.producer.Errors(): //nolint:errcheck // failed writes do not matter here
			}
		}
		_ = poll.Sleep(ctx, 10*time.Millisecond)
	}
}

// close deletes the topic. The empty groups expire by themselves.
func (s *stage) close() error {
	<-s.written
	return errors.Join(s.producer.Close(), s.admin.DeleteTopic(s.topic), s.client.Close())
}
