package saramagroup_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

const seededGroup = "seeded"

// A seededCluster is the cluster of one run. Its own requests meet neither
// latency nor faults.
type seededCluster struct {
	*embedded.Cluster
	t      *testing.T
	script *seededScript
	client sarama.Client
	mu     sync.Mutex // serializes writes
}

// startSeededCluster starts a cluster in the state that the script begins with.
func startSeededCluster(t *testing.T, s *seededScript) *seededCluster {
	options := embedded.Options{Brokers: s.brokers, Listen: embeddedtest.ListenInMemory, Dialer: embeddedtest.Dialer{}}
	c := &seededCluster{t: t, script: s}
	c.Cluster = embeddedtest.Start(t, options,
		embedded.Topic{Name: "a", Partitions: int32(len(s.partitions) - 1)}, embedded.Topic{Name: "b", Partitions: 1})
	var err error
	c.client, err = sarama.NewClient(c.Addrs(), c.Config("script"))
	c.must(err)
	t.Cleanup(func() { _ = c.client.Close() })
	for _, p := range s.partitions {
		for left := p.records; left > 0; left -= 70 {
			c.write(p, min(left, 70))
		}
		if p.transactions {
			c.transact(p, false)
			c.transact(p, true)
		}
		c.must(c.Fake().DeleteRecords(p.topic, p.id, p.start))
		if p.commit >= 0 {
			request := &sarama.OffsetCommitRequest{Version: 5, ConsumerGroup: seededGroup, ConsumerGroupGeneration: -1}
			request.AddBlock(p.topic, p.id, p.commit, 0, "earlier")
			_, err = c.coordinator().CommitOffset(request)
			c.must(err)
		}
	}
	return c
}

func (c *seededCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *seededCluster) coordinator() *sarama.Broker {
	broker, err := c.client.Coordinator(seededGroup)
	c.must(err)
	return broker
}

func (c *seededCluster) end(p seededPartition) int64 {
	return c.Fake().PartitionInfo(p.topic, p.id).HighWatermark
}

// committed returns the group's commit, or -1 if the program has made none.
func (c *seededCluster) committed(p seededPartition) (offset int64, metadata string) {
	group := c.Fake().GroupInfo(seededGroup)
	if group == nil {
		return -1, ""
	}
	commit, ok := group.Commits[p.topic][p.id]
	if !ok || c.script.mayBeStoredStart(commit.Offset, commit.Metadata) {
		return -1, ""
	}
	return commit.Offset, commit.Metadata
}

func (c *seededCluster) write(p seededPartition, count int) {
	if count > 0 {
		c.send(p, nil, drawSeededBatch(c.script.seed, c.end(p), count))
	}
}

func (c *seededCluster) send(p seededPartition, transaction *string, batch *sarama.RecordBatch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	request := &sarama.ProduceRequest{Version: 7, RequiredAcks: sarama.WaitForAll, TransactionalID: transaction}
	request.AddBatch(p.topic, p.id, batch)
	leader, err := c.client.Leader(p.topic, p.id)
	c.must(err)
	response, err := leader.Produce(request)
	c.must(err)
	code := response.GetBlock(p.topic, p.id).Err
	if code != sarama.ErrNoError {
		c.must(code)
	}
}

// transact writes two records in a transaction, and commits or aborts it.
func (c *seededCluster) transact(p seededPartition, commit bool) {
	id := fmt.Sprint(p.name(), commit)
	broker, err := c.client.TransactionCoordinator(id)
	c.must(err)
	producer, err := broker.InitProducerID(&sarama.InitProducerIDRequest{
		TransactionalID: &id, TransactionTimeout: time.Minute,
	})
	c.must(err)
	_, err = broker.AddPartitionsToTxn(&sarama.AddPartitionsToTxnRequest{
		TransactionalID: id, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
		TopicPartitions: map[string][]int32{p.topic: {p.id}},
	})
	c.must(err)
	batch := drawSeededBatch(c.script.seed, c.end(p), 2)
	batch.IsTransactional = true
	batch.ProducerID, batch.ProducerEpoch = producer.ProducerID, producer.ProducerEpoch
	c.send(p, &id, batch)
	_, err = broker.EndTxn(&sarama.EndTxnRequest{
		TransactionalID: id, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
		TransactionResult: commit,
	})
	c.must(err)
}

func (c *seededCluster) evict(member string) {
	_, err := c.coordinator().LeaveGroup(&sarama.LeaveGroupRequest{GroupId: seededGroup, MemberId: member})
	c.must(err)
}

// A seededFault refuses one request of a kind, or all if it lasts. The zero
// value refuses none, as a consumer sends no Produce request.
type seededFault struct {
	key     kmsg.Key
	code    sarama.KError // ErrNoError breaks the connection
	lasts   bool
	lingers bool // a passing fault refuses all requests for seededLinger
}

// seededLinger is long enough for the member to report a partition as failing.
const seededLinger = 1500 * time.Millisecond

// Sarama retries after these faults, and does not report them.
var seededPassingFaults = []seededFault{
	{key: kmsg.Metadata, code: sarama.ErrLeaderNotAvailable},
	{key: kmsg.FindCoordinator, code: sarama.ErrConsumerCoordinatorNotAvailable},
	{key: kmsg.JoinGroup, code: sarama.ErrNotCoordinatorForConsumer},
	{key: kmsg.JoinGroup, code: sarama.ErrOffsetsLoadInProgress},
	{key: kmsg.SyncGroup, code: sarama.ErrRebalanceInProgress},
	{key: kmsg.Heartbeat, code: sarama.ErrNotCoordinatorForConsumer},
	{key: kmsg.OffsetFetch, code: sarama.ErrOffsetsLoadInProgress},
	{key: kmsg.OffsetCommit, code: sarama.ErrNotCoordinatorForConsumer},
	{key: kmsg.ListOffsets, code: sarama.ErrNotLeaderForPartition},
	{key: kmsg.Fetch, code: sarama.ErrNotLeaderForPartition},
	{key: kmsg.FindCoordinator, code: sarama.ErrGroupAuthorizationFailed},
	{key: kmsg.FindCoordinator, code: sarama.ErrConsumerCoordinatorNotAvailable, lingers: true},
	{key: kmsg.JoinGroup, code: sarama.ErrOffsetsLoadInProgress, lingers: true},
	{key: kmsg.Fetch, code: sarama.ErrNotLeaderForPartition, lingers: true},
	{key: kmsg.Fetch, code: sarama.ErrUnknownTopicOrPartition, lingers: true},
	{key: kmsg.Fetch, code: sarama.ErrLeaderNotAvailable, lingers: true},
	{key: kmsg.Fetch, code: sarama.ErrReplicaNotAvailable, lingers: true},
	{key: kmsg.Fetch, code: sarama.ErrFencedLeaderEpoch, lingers: true},
	{key: kmsg.Fetch, code: sarama.ErrUnknownLeaderEpoch, lingers: true},
}

var seededLastingFaults = []seededFault{
	{key: kmsg.Metadata, code: sarama.ErrTopicAuthorizationFailed},
	{key: kmsg.FindCoordinator, code: sarama.ErrGroupAuthorizationFailed},
	{key: kmsg.JoinGroup, code: sarama.ErrInconsistentGroupProtocol},
	{key: kmsg.JoinGroup, code: sarama.ErrGroupMaxSizeReached},
	{key: kmsg.SyncGroup, code: sarama.ErrGroupAuthorizationFailed},
	{key: kmsg.Heartbeat, code: sarama.ErrGroupAuthorizationFailed},
	{key: kmsg.Heartbeat, code: sarama.ErrConsumerCoordinatorNotAvailable},
	{key: kmsg.OffsetFetch, code: sarama.ErrGroupAuthorizationFailed},
	{key: kmsg.OffsetCommit, code: sarama.ErrOffsetMetadataTooLarge},
	{key: kmsg.OffsetCommit, code: sarama.ErrGroupAuthorizationFailed},
	{key: kmsg.OffsetCommit, code: sarama.ErrOffsetsLoadInProgress},
	{key: kmsg.ListOffsets, code: sarama.ErrTopicAuthorizationFailed},
	{key: kmsg.Fetch, code: sarama.ErrTopicAuthorizationFailed},
}

func (f seededFault) lastsFor(key kmsg.Key) bool { return f.lasts && f.key == key }

func (f seededFault) String() string {
	if f == (seededFault{}) {
		return "no fault"
	}
	return fmt.Sprintf("%s gets code %d", f.key.Name(), int16(f.code))
}

// inject responds to a request with the fault.
func (f seededFault) inject(x *faultnet.Exchange) {
	if f.code == 0 {
		x.Close()
		return
	}
	x.Refuse(int16(f.code))

	// An idle fetch session lists no partition to refuse.
	if r, ok := x.Response.(*kmsg.FetchResponse); ok && f.lasts && len(r.Topics) == 0 {
		r.ErrorCode = int16(sarama.ErrFetchSessionIDNotFound)
	}
}
