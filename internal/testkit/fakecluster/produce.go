package fakecluster

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *Cluster) addPartitionsToTxn(r *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	p := c.groups.producers[r.TransactionalID]
	code := p.check(r.ProducerEpoch)
	if code == 0 {
		p.begin()
	}
	return addPartitionsResponse(r, code)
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
	p := c.groups.producers[text(r.TransactionID)]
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
