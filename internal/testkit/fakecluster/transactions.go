package fakecluster

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/strategy"
)

// A producer is the transaction coordinator's state for one transactional id.
type producer struct {
	id       int64
	epoch    int16
	timeout  time.Duration
	sequence int32 // of the next record in this epoch

	deadline time.Time // zero if no transaction is open
	group    string
	pending  map[strategy.TopicPartition]wire.Offset
	results  []RecordID
}

func (p *producer) isOpen() bool { return !p.deadline.IsZero() }

// begin is like check, but also opens a transaction if the epoch is valid.
func (p *producer) begin(epoch int16) int16 {
	code := p.check(epoch)
	if code == 0 && !p.isOpen() {
		p.deadline = time.Now().Add(p.timeout)
	}
	return code
}

func (p *producer) end() {
	p.results = nil
	p.deadline = time.Time{}
	p.pending = map[strategy.TopicPartition]wire.Offset{}
}

// expire aborts a transaction that has timed out, and fences its producer.
func (p *producer) expire() {
	if p.isOpen() && time.Now().After(p.deadline) {
		p.end()
		p.epoch++
	}
}

func (p *producer) check(epoch int16) int16 {
	if p == nil {
		return kerr.InvalidProducerIDMapping.Code
	}
	p.expire()
	if epoch != p.epoch {
		return kerr.ProducerFenced.Code
	}
	return 0
}

// handleTransactional serves the requests of transactions, and returns nil for
// others.
func (c *Cluster) handleTransactional(conn *connection, request kmsg.Request) kmsg.Response {
	switch r := request.(type) {
	case *kmsg.InitProducerIDRequest:
		p := cmp.Or(c.groups.producers[nullable.Text(r.TransactionalID)], &producer{id: int64(len(c.groups.producers))})
		c.groups.producers[nullable.Text(r.TransactionalID)] = p
		p.end()
		p.epoch++
		p.sequence = 0
		p.timeout = time.Duration(r.TransactionTimeoutMillis) * time.Millisecond
		return &kmsg.InitProducerIDResponse{ProducerID: p.id, ProducerEpoch: p.epoch}
	case *kmsg.AddOffsetsToTxnRequest:
		p := c.groups.producers[r.TransactionalID]
		code := p.begin(r.ProducerEpoch)
		if code == 0 {
			p.group = r.Group
		}
		return &kmsg.AddOffsetsToTxnResponse{ErrorCode: code}
	case *kmsg.AddPartitionsToTxnRequest:
		return addPartitionsResponse(r, c.groups.producers[r.TransactionalID].begin(r.ProducerEpoch))
	case *kmsg.ProduceRequest:
		return c.produceResults(r)
	case *kmsg.TxnOffsetCommitRequest:
		return c.txnOffsetCommit(conn.broker.view(), r)
	case *kmsg.EndTxnRequest:
		return c.endTxn(conn, r)
	}
	return nil
}

func (c *Cluster) txnOffsetCommit(view *state, r *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	producer := c.groups.producers[r.TransactionalID]
	refusal := cmp.Or(c.commitCode, int16(c.checkMember(r)))
	if producer.check(r.ProducerEpoch) != 0 {
		refusal = kerr.InvalidProducerEpoch.Code
	} else if !producer.isOpen() { // Kafka verifies that (KIP-890)
		refusal = kerr.InvalidTxnState.Code
	}
	return txnOffsetCommitResponse(r, func(o wire.Offset) int16 {
		if view.partition(o.Topic, o.Partition) == nil {
			return kerr.UnknownTopicOrPartition.Code
		}
		if refusal == 0 {
			producer.pending[o.TopicPartition] = o
		}
		return refusal
	})
}

// txnOffsetCommitResponse passes each offset to store, which returns its code.
func txnOffsetCommitResponse(r *kmsg.TxnOffsetCommitRequest, store func(wire.Offset) int16) kmsg.Response {
	response := kmsg.NewPtrTxnOffsetCommitResponse()
	for _, t := range r.Topics {
		results := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			code := store(wire.Offset{
				Topic: t.Topic, Partition: p.Partition,
				Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: nullable.Text(p.Metadata),
			})
			results.Partitions = append(results.Partitions,
				kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
		}
		response.Topics = append(response.Topics, results)
	}
	return response
}

func (c *Cluster) checkMember(r *kmsg.TxnOffsetCommitRequest) wire.Code {
	c.groups.consumer.Expire()
	code := c.groups.consumer.CheckEpoch(r.MemberID, r.Generation)
	if code == wire.StaleMemberEpoch {
		return wire.IllegalGeneration
	}
	if code != wire.GroupIDNotFound {
		return code
	}
	return c.groups.machine.CheckTransactional(&wire.Commit{
		Group: r.Group, MemberID: r.MemberID, InstanceID: nullable.Text(r.InstanceID), Generation: r.Generation,
	})
}

func (c *Cluster) endTxn(conn *connection, r *kmsg.EndTxnRequest) kmsg.Response {
	p := c.groups.producers[r.TransactionalID]
	if code := p.check(r.ProducerEpoch); code != 0 {
		return &kmsg.EndTxnResponse{ErrorCode: code}
	}
	before := c.committed(p.group)
	for at, o := range p.pending {
		if !r.Commit || c.state.partition(at.Topic, at.Partition) == nil {
			continue
		}
		c.groups.committedAt[at] = time.Now()
		c.groups.machine.CompleteTransactional(p.group, o)
		if c.options.OnCommit != nil {
			c.options.OnCommit(Commit{
				Client: conn.client.name, Partition: at, Log: c.partition(at).Log,
				Before: offsetOf(before, at), After: Offset{o.Offset, o.LeaderEpoch},
			})
		}
	}
	if r.Commit && c.options.OnResult != nil {
		for _, id := range p.results {
			c.options.OnResult(conn.client.name, id)
		}
	}
	p.end()
	return &kmsg.EndTxnResponse{}
}

// overtakeTransactions drops the open transactions' offsets of a partition,
// after an ordinary commit. Kafka keeps the offset that was written last, even
// if a transaction with an earlier one ends afterwards.
func (c *Cluster) overtakeTransactions(group string, at strategy.TopicPartition) {
	for _, p := range c.groups.producers {
		if p.group == group {
			delete(p.pending, at)
		}
	}
}

// isPending reports whether an open transaction has an offset of the partition.
func (c *Cluster) isPending(group string, at strategy.TopicPartition) bool {
	for _, p := range c.groups.producers {
		p.expire()
		if _, ok := p.pending[at]; ok && p.group == group {
			return true
		}
	}
	return false
}

func addPartitionsResponse(r *kmsg.AddPartitionsToTxnRequest, code int16) kmsg.Response {
	response := kmsg.NewPtrAddPartitionsToTxnResponse()
	for _, t := range r.Topics {
		results := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, index := range t.Partitions {
			results.Partitions = append(results.Partitions,
				kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: index, ErrorCode: code})
		}
		response.Topics = append(response.Topics, results)
	}
	return response
}

// produceResults adds records to a transaction. They reach no log, only
// [Options.OnResult]. A producer must write uncompressed batches to one
// partition.
func (c *Cluster) produceResults(r *kmsg.ProduceRequest) kmsg.Response {
	p := c.groups.producers[nullable.Text(r.TransactionID)]
	return produceResponse(r, func(encoded []byte) int16 {
		var b kmsg.RecordBatch
		err := b.ReadFrom(encoded)
		switch {
		case err != nil:
			return kerr.CorruptMessage.Code
		case p.check(b.ProducerEpoch) != 0:
			return kerr.InvalidProducerEpoch.Code
		case b.FirstSequence < p.sequence: // a retry of a batch that was written
			return 0
		case b.FirstSequence > p.sequence:
			return kerr.OutOfOrderSequenceNumber.Code
		case !p.isOpen():
			return kerr.InvalidTxnState.Code
		}
		return p.write(&b)
	})
}

// write adds a batch to the open transaction, and returns an error code.
func (p *producer) write(b *kmsg.RecordBatch) int16 {
	var ids []RecordID
	for rest := b.Records; len(rest) > 0; {
		var record kmsg.Record
		if err := record.ReadFrom(rest); err != nil {
			return kerr.CorruptMessage.Code
		}
		ids = append(ids, ID(record.Value))
		rest = rest[kbin.VarintLen(record.Length)+int(record.Length):]
	}
	p.results = append(p.results, ids...)
	p.sequence += b.NumRecords
	return 0
}

// produceResponse calls write for each partition's batch, to get its error
// code.
func produceResponse(r *kmsg.ProduceRequest, write func(batch []byte) int16) kmsg.Response {
	response := kmsg.NewPtrProduceResponse()
	for _, t := range r.Topics {
		results := kmsg.ProduceResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result := kmsg.NewProduceResponseTopicPartition()
			result.Partition, result.ErrorCode = p.Partition, write(p.Records)
			results.Partitions = append(results.Partitions, result)
		}
		response.Topics = append(response.Topics, results)
	}
	return response
}
