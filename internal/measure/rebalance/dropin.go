package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
)

// The drop-in workloads run one program with Sarama's consumer group and with
// saramagroup's. Only the constructor differs.
const (
	dropInName     = "drop-in"
	dropInReader   = "assignkit saramagroup"
	dropInBaseline = "sarama with defaults"
)

var dropInReaders = []reader{
	{dropInBaseline, readAsService(sarama.NewConsumerGroup)},
	{dropInReader, readAsService(saramagroup.NewConsumerGroup)},
}

func dropInShape(partitions int32) shape {
	return shape{
		name: fmt.Sprint(dropInName, "-", partitions), dropIn: true,
		partitions: partitions, size: loadSize, share: 2.0 / 3, run: 1, round: 5 * time.Second,
	}
}

type groupConstructor func(addrs []string, group string, config *sarama.Config) (sarama.ConsumerGroup, error)

func readAsService(newGroup groupConstructor) func(context.Context, load, *tally) error {
	return func(ctx context.Context, l load, t *tally) error {
		conf := sarama.NewConfig()
		conf.Consumer.Offsets.Initial = sarama.OffsetOldest
		if l.Rate > 0 {
			conf.Consumer.Offsets.Initial = sarama.OffsetNewest
			t.dialer.install(conf)
		}
		group, err := newGroup(l.Brokers, l.Group, conf)
		if err != nil {
			return err
		}
		return consumeAll(ctx, group, l, t)
	}
}

// startProfile writes this process's CPU profile to a file until stop is
// called.
func startProfile(name string) (stop func() error, err error) {
	file, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	err = pprof.StartCPUProfile(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return func() error {
		pprof.StopCPUProfile()
		return file.Close()
	}, nil
}

// dropInTable returns a row for each drop-in workload, with saramagroup's
// figures relative to Sarama's.
func (r *Report) dropInTable() table {
	t := table{
		title: "saramagroup against Sarama's consumer group",
		head:  []string{"partitions", "CPU per record ÷ Sarama", "throughput ÷ Sarama"},
	}
	for _, s := range shapes {
		result := r.shape(s.name)
		if !s.dropIn || len(result.Loads) == 0 {
			continue
		}
		t.rows = append(t.rows, []string{
			strconv.Itoa(int(result.Partitions)),
			dropInCell(result.Loads, ofCPU), dropInCell(result.Loads, ofThroughput),
		})
		for _, l := range result.Loads {
			if l.Problem != "" {
				t.problems = append(t.problems, l.Client+" failed: "+l.Problem)
			}
		}
	}
	return t
}

func ofThroughput(l *Load) []float64 { return l.Rate }

func dropInCell(loads []Load, figure func(*Load) []float64) string {
	ratio, ok := medianRatio(loads, dropInReader, dropInBaseline, figure)
	if !ok {
		return none
	}
	return fmt.Sprintf("%.2f ×", ratio)
}
