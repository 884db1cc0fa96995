package consumer

import (
	"math"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

func TestChooseBuffer(t *testing.T) {
	const mib = 1 << 20
	fetching := func(least, usual, most int32) Config {
		conf := sarama.NewConfig()
		conf.Consumer.Fetch.Min = least
		conf.Consumer.Fetch.Default = usual
		conf.Consumer.Fetch.MaxBytes = most
		return Config{Sarama: conf}
	}
	for name, test := range map[string]struct {
		cfg         Config
		limit, want int64
	}{
		"no limit":              {Config{}, math.MaxInt64, 256 * mib},
		"high limit":            {Config{}, 4096 * mib, 256 * mib},
		"low limit":             {Config{}, 256 * mib, 32 * mib},
		"own Buffer":            {Config{Buffer: 100 * mib}, 256 * mib, 100 * mib},
		"small PartitionBuffer": {Config{PartitionBuffer: 4 * mib}, 256 * mib, 32 * mib},
		"large PartitionBuffer": {Config{PartitionBuffer: 5 * mib}, 256 * mib, 256 * mib},
		"small batches":         {Config{Batch: BatchLimits{MaxRecords: 400}}, 256 * mib, 32 * mib},
		"large batches":         {Config{Batch: BatchLimits{MaxRecords: 401}}, 256 * mib, 256 * mib},
		"full batches":          {Config{Batch: BatchLimits{MaxWait: time.Second}}, 256 * mib, 256 * mib},
		"usual MaxPending":      {Config{Parallel: Parallel{MaxPending: 1000}}, 256 * mib, 32 * mib},
		"large MaxPending":      {Config{Parallel: Parallel{MaxPending: 1001}}, 256 * mib, 256 * mib},
		"small fetches":         {fetching(64<<10, mib, 50*mib), 256 * mib, 32 * mib},
		"large Fetch.Min":       {fetching(2*mib, mib, 50*mib), 256 * mib, 256 * mib},
		"large Fetch.Default":   {fetching(1, 2*mib, 50*mib), 256 * mib, 256 * mib},
		"large Fetch.MaxBytes":  {fetching(1, mib, 60*mib), 256 * mib, 256 * mib},
	} {
		test.cfg.chooseBuffer(test.limit)
		if got := test.cfg.Buffer; got != test.want {
			t.Errorf("%s: Buffer is %d, want %d", name, got, test.want)
		}
	}
}

func TestBatchesReserveOnlyPartOfALoweredBuffer(t *testing.T) {
	for limit, want := range map[int64][2]int64{
		128 << 20: {16 << 20, 8 << 20}, 1 << 30: {128 << 20, 112 << 20}, 2 << 30: {256 << 20, 256 << 20},
	} {
		var cfg Config
		cfg.chooseBuffer(limit)
		got := [2]int64{cfg.prefetchBuffer(recordsTo(nil)), cfg.prefetchBuffer(batchesTo(nil).handlerDelivery)}
		if got != want {
			t.Errorf("with a limit of %d, Run and RunBatches prefetch %d, want %d", limit, got, want)
		}
	}
}
