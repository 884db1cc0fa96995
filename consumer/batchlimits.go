package consumer

import (
	"cmp"
	"fmt"
	"time"
)

// BatchLimits controls when RunBatches delivers a partition's batch. A batch is
// delivered when it has MaxRecords records, or when its first record has waited
// for MaxWait. With the zero value, a batch has up to 400 records of one fetch
// response. Run and Poll fail unless BatchLimits is zero.
//
// A batch is delivered early if it fills PartitionBuffer or if Buffer is full.
// It is also delivered before the consumer handles a log truncation. Records
// that wait in an incomplete batch do not count as processed. If their
// partition is revoked, the partition's next owner gets them.
//
// Such waiting records count as lag, but are not in flight: Pause holds them
// back, and Seek drops them. Prefetching continues beside a batch, so
// compressed records can take twice PartitionBuffer.
type BatchLimits struct {
	// MaxRecords is the maximum number of records in a batch. The handler
	// should finish a batch within RevokeTimeout, and also within a sixth of
	// CloseTimeout. If the handler is cancelled, the whole batch is delivered
	// again. The default is 400.
	MaxRecords int
	// MaxWait is how long a batch waits for more records after its first
	// record. The wait begins when the handler is free. If MaxWait is 0, only
	// prefetched records are added.
	MaxWait time.Duration
}

func (l *BatchLimits) check() error {
	if l.MaxRecords < 0 || l.MaxWait < 0 {
		return fmt.Errorf("consumer: invalid Batch.MaxRecords %d or Batch.MaxWait %v; neither may be negative",
			l.MaxRecords, l.MaxWait)
	}
	return nil
}

// checkDelivery returns an error if batch limits are set, but the application
// does not use RunBatches.
func (l *BatchLimits) checkDelivery(d delivery) error {
	if l.set() && !d.properties().batches {
		return fmt.Errorf("consumer: Batch is %+v, but applies only to RunBatches; call that, or leave Batch unset", *l)
	}
	return nil
}

func (l *BatchLimits) set() bool { return *l != BatchLimits{} }

func (l *BatchLimits) records() int { return cmp.Or(l.MaxRecords, chunk) }
