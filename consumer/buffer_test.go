package consumer

import (
	"math"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

const mib = 1 << 20

// Under a low memory limit, the default Buffer is an eighth of the limit. It
// stays at 256 MiB if another setting needs a large buffer.
func TestChooseBuffer(t *testing.T) {
	const (
		lowLimit = 256 * mib
		usual    = 256 * mib
		lowered  = 32 * mib
	)
	fetching := func(minBytes, defaultBytes, maxBytes int32) Config {
		conf := sarama.NewConfig()
		conf.Consumer.Fetch.Min = minBytes
		conf.Consumer.Fetch.Default = defaultBytes
		conf.Consumer.Fetch.MaxBytes = maxBytes
		return Config{Sarama: conf}
	}

	tests := map[string]struct {
		cfg         Config
		limit, want int64
	}{
		"no limit":              {limit: math.MaxInt64, want: usual},
		"high limit":            {limit: 4096 * mib, want: usual},
		"low limit":             {limit: lowLimit, want: lowered},
		"own Buffer":            {cfg: Config{Buffer: 100 * mib}, limit: lowLimit, want: 100 * mib},
		"small PartitionBuffer": {cfg: Config{PartitionBuffer: 4 * mib}, limit: lowLimit, want: lowered},
		"large PartitionBuffer": {cfg: Config{PartitionBuffer: 5 * mib}, limit: lowLimit, want: usual},
		"small batches":         {cfg: Config{Batch: BatchLimits{MaxRecords: 400}}, limit: lowLimit, want: lowered},
		"large batches":         {cfg: Config{Batch: BatchLimits{MaxRecords: 401}}, limit: lowLimit, want: usual},
		"full batches":          {cfg: Config{Batch: BatchLimits{MaxWait: time.Second}}, limit: lowLimit, want: usual},
		"usual MaxPending":      {cfg: Config{Parallel: Parallel{MaxPending: 1000}}, limit: lowLimit, want: lowered},
		"large MaxPending":      {cfg: Config{Parallel: Parallel{MaxPending: 1001}}, limit: lowLimit, want: usual},
		"small fetches":         {cfg: fetching(64<<10, mib, 50*mib), limit: lowLimit, want: lowered},
		"large Fetch.Min":       {cfg: fetching(2*mib, mib, 50*mib), limit: lowLimit, want: usual},
		"large Fetch.Default":   {cfg: fetching(1, 2*mib, 50*mib), limit: lowLimit, want: usual},
		"large Fetch.MaxBytes":  {cfg: fetching(1, mib, 60*mib), limit: lowLimit, want: usual},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.cfg.chooseBuffer(test.limit)

			if got := test.cfg.Buffer; got != test.want {
				t.Errorf("chooseBuffer(%d) sets Buffer = %d, want %d", test.limit, got, test.want)
			}
		})
	}
}

func TestBatchesReserveOnlyPartOfALoweredBuffer(t *testing.T) {
	tests := map[string]struct{ limit, wantRun, wantRunBatches int64 }{
		"much lowered": {limit: 128 * mib, wantRun: 16 * mib, wantRunBatches: 8 * mib},
		"halved":       {limit: 1024 * mib, wantRun: 128 * mib, wantRunBatches: 112 * mib},
		"not lowered":  {limit: 2048 * mib, wantRun: 256 * mib, wantRunBatches: 256 * mib},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var cfg Config
			cfg.chooseBuffer(test.limit)

			if got := cfg.prefetchBuffer(recordsTo(nil)); got != test.wantRun {
				t.Errorf("prefetchBuffer() for Run = %d, want %d", got, test.wantRun)
			}
			if got := cfg.prefetchBuffer(batchesTo(nil).handlerDelivery); got != test.wantRunBatches {
				t.Errorf("prefetchBuffer() for RunBatches = %d, want %d", got, test.wantRunBatches)
			}
		})
	}
}
