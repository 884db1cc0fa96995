package consumer

import (
	"errors"
	"time"
)

// BatchLimits say when [Consumer.RunBatches] delivers a batch.
type BatchLimits struct {
	MaxRecords int           // the largest size. 0: 400
	MaxWait    time.Duration // how long a batch's first record waits for more
}

func (l *BatchLimits) check() error {
	if l.MaxRecords < 0 || l.MaxWait < 0 {
		return errors.New("consumer: Batch.MaxRecords and Batch.MaxWait must not be negative")
	}
	return nil
}
