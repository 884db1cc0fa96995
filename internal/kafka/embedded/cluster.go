package embedded

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/wait"
)

// requestTimeout bounds each request to the cluster. The cluster responds in
// microseconds, unless the machine is very busy.
const requestTimeout = 10 * time.Second

// Options configure the cluster to start. The zero value is one broker without
// topics.
type Options struct {
	Brokers int // defaults to 1
	// Fake holds extra options for kfake. Use Listen instead of kfake.ListenFn,
	// which would bypass the correction of JoinGroup responses.
	Fake []kfake.Opt
	// Listen opens a broker's listener. The default is [net.Listen].
	Listen func(network, address string) (net.Listener, error)
	// Dialer connects clients to the brokers. Set it if Listen does not listen
	// on TCP. [Cluster.Config] uses Dialer as Sarama's proxy dialer.
	Dialer conn.Dialer
}

// A Cluster is an in-process fake Kafka cluster that runs until Close. Its
// methods are safe for concurrent use.
type Cluster struct {
	fake   *kfake.Cluster
	client sarama.Client // for the cluster's own requests
	leaves *leaves
	dialer conn.Dialer

	end     context.CancelFunc // stops the sample members
	members sync.WaitGroup
	close   sync.Once
}

// Start starts an empty cluster, which the caller must close. The cluster's own
// client uses plaintext, so the options must not enable TLS or SASL. For those,
// use [kfake.NewCluster].
func Start(ctx context.Context, o Options) (*Cluster, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if o.Listen == nil {
		o.Listen = net.Listen
	}

	restarts := &leaderRestarts{listen: o.Listen, predecessors: map[instance]predecessor{}}
	opts := []kfake.Opt{
		kfake.NumBrokers(max(1, o.Brokers)), kfake.ClusterID("assignkit-embedded"), kfake.ListenFn(restarts.listener),
	}
	fake, err := kfake.NewCluster(append(opts, o.Fake...)...)
	if err != nil {
		return nil, err
	}
	keepGenerationOnRestart(fake)
	restarts.watch(fake)

	c := &Cluster{fake: fake, leaves: holdLeaves(fake), dialer: o.Dialer, end: func() {}}
	c.client, err = sarama.NewClient(fake.ListenAddrs(), c.Config("embedded"))
	if err != nil {
		c.leaves.ended.Store(true)
		fake.Close()
		return nil, err
	}
	return c, nil
}

// Addrs returns the addresses of the brokers.
func (c *Cluster) Addrs() []string { return c.fake.ListenAddrs() }

// Fake returns the underlying kfake cluster, for tests that inject faults.
func (c *Cluster) Fake() *kfake.Cluster { return c.fake }

// Config returns a new client configuration for the cluster. The caller may
// change it.
func (c *Cluster) Config(clientID string) *sarama.Config {
	conf := sarama.NewConfig()
	conf.ClientID = clientID
	conf.Version = sarama.MaxVersion
	conf.Net.DialTimeout = requestTimeout
	conf.Net.ReadTimeout = requestTimeout
	conf.Net.WriteTimeout = requestTimeout
	conf.Metadata.Retry.Backoff = 10 * time.Millisecond
	if c.dialer != nil {
		conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, c.dialer
	}
	return conf
}

// Close stops the cluster and the members of its sample groups, and waits for
// them. Further calls do nothing.
func (c *Cluster) Close() {
	c.close.Do(func() {
		c.end()
		c.leaves.ended.Store(true)
		c.fake.Close() // close the brokers first, or the members' fetches would wait for records
		c.members.Wait()
		_ = c.client.Close() // no request is outstanding
	})
}

// A Topic describes a topic to create.
type Topic struct {
	Name       string
	Partitions int32
	// Records is the number of records to produce to each partition. If the
	// list is shorter than the partition count, it repeats. An empty list
	// produces no records.
	Records []int
}

// Create creates topics and the records in them. It returns when they can be
// read.
func (c *Cluster) Create(ctx context.Context, topics ...Topic) error {
	req := &sarama.CreateTopicsRequest{
		Version: 4, Timeout: requestTimeout, TopicDetails: map[string]*sarama.TopicDetail{},
	}
	for _, t := range topics {
		req.TopicDetails[t.Name] = &sarama.TopicDetail{NumPartitions: t.Partitions, ReplicationFactor: -1}
	}

	controller, err := c.client.Controller()
	if err != nil {
		return err
	}
	resp, err := controller.CreateTopics(req)
	if err != nil {
		return err
	}
	for _, t := range topics {
		if e := resp.TopicErrors[t.Name]; e == nil || e.Err != sarama.ErrNoError {
			return fmt.Errorf("creating topic %s: %w", t.Name, e)
		}
	}

	// Producing needs the leaders of the new partitions.
	if err := c.client.RefreshMetadata(); err != nil {
		return err
	}
	for _, topic := range topics {
		for partition := range topic.Partitions {
			if len(topic.Records) == 0 {
				break
			}
			records := topic.Records[int(partition)%len(topic.Records)]
			if err := c.Produce(ctx, topic.Name, partition, records); err != nil {
				return err
			}
		}
	}
	return nil
}

// perBatch limits the records in a batch, to stay within the broker's size
// limit.
const perBatch = 5000

// Produce appends the given number of records to a partition. Their keys and
// values encode their position, and their timestamps are the same in each run.
func (c *Cluster) Produce(ctx context.Context, topic string, partition int32, records int) error {
	for records > 0 {
		n := min(records, perBatch)
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := c.produce(topic, partition, n); err != nil {
			return fmt.Errorf("producing to %s:%d: %w", topic, partition, err)
		}
		records -= n
	}
	return ctx.Err()
}

// Send produces each message once, with a new producer that uses conf. It
// returns the error of [sarama.SyncProducer.SendMessages].
func (c *Cluster) Send(conf *sarama.Config, messages []*sarama.ProducerMessage) error {
	conf = new(*conf)
	conf.Producer.Return.Successes, conf.Producer.Return.Errors = true, true
	client, err := sarama.NewClient(c.Addrs(), conf)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()

	// If two partitions open the same connection concurrently, Sarama may treat
	// the connection as broken and resend delivered records. Opening the
	// connections first avoids these duplicates.
	for _, b := range client.Brokers() {
		_ = b.Open(conf) // the producer reports any error
	}

	producer, err := sarama.NewAsyncProducerFromClient(client)
	if err != nil {
		return err
	}
	defer func() { _ = producer.Close() }() // every record was acknowledged
	return sendAll(producer, messages)
}

// sendAll works like SendMessages of Sarama's SyncProducer. That producer pools
// channels across synctest bubbles, so it cannot run on virtual time.
func sendAll(producer sarama.AsyncProducer, messages []*sarama.ProducerMessage) error {
	go func() {
		for _, m := range messages {
			producer.Input() <- m
		}
	}()

	failed := map[*sarama.ProducerMessage]*sarama.ProducerError{}
	for range messages {
		select {
		case <-producer.Successes():
		case err := <-producer.Errors():
			failed[err.Msg] = err
		}
	}

	if len(failed) == 0 {
		return nil
	}
	var inOrder sarama.ProducerErrors
	for _, m := range messages {
		if err := failed[m]; err != nil {
			inOrder = append(inOrder, err)
		}
	}
	return inOrder
}

// produce appends one batch.
func (c *Cluster) produce(topic string, partition int32, records int) error {
	first, err := c.client.GetOffset(topic, partition, sarama.OffsetNewest)
	if err != nil {
		return err
	}

	list := make([]*sarama.Record, records)
	for i := range list {
		name := fmt.Sprintf("%s-%d-%d", topic, partition, first+int64(i))
		list[i] = &sarama.Record{Key: []byte(name), Value: []byte("record " + name), OffsetDelta: int64(i)}
	}
	return c.send(topic, partition, list)
}

// send appends records as one batch.
func (c *Cluster) send(topic string, partition int32, records []*sarama.Record) error {
	leader, err := c.client.Leader(topic, partition)
	if err != nil {
		return err
	}

	batch := &sarama.RecordBatch{
		Version: 2, ProducerID: -1, ProducerEpoch: -1, FirstTimestamp: epoch, MaxTimestamp: epoch,
		LastOffsetDelta: int32(len(records) - 1), Records: records,
	}
	req := &sarama.ProduceRequest{
		Version: 7, RequiredAcks: sarama.WaitForAll, Timeout: int32(requestTimeout / time.Millisecond),
	}
	req.AddBatch(topic, partition, batch)

	resp, err := leader.Produce(req)
	if err != nil {
		return err
	}
	block := resp.GetBlock(topic, partition)
	if block == nil {
		return errors.New("the response does not include the partition")
	}
	if block.Err != sarama.ErrNoError {
		return block.Err
	}
	return nil
}

// epoch is the base timestamp of the sample records.
var epoch = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// Wait polls until condition is true. It returns a context error if ctx ends or
// a minute passes first.
func Wait(ctx context.Context, condition func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for !condition() {
		if !wait.Sleep(ctx, 5*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}
