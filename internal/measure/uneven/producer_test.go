//go:build e2e

package uneven

import (
	"context"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// tick is the time between two writes of the producer.
const tick = 100 * time.Millisecond

// produce writes the workload's records, adds and removes members as scheduled,
// and samples the group each second.
func (g *group) produce(ctx context.Context) error {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(g.brokers...), kgo.Dialer(embeddedtest.Dialer{}.DialContext),
		kgo.DefaultProduceTopic(g.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(1<<20), kgo.ProducerBatchCompression(kgo.NoCompression()),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	r, changes := rand.New(rand.NewPCG(g.seed, 1)), g.load.changes
	for at := time.Duration(0); at < g.length; at += tick {
		time.Sleep(time.Until(g.began.Add(at)))
		if at%time.Second == 0 {
			g.sample(at.Seconds())
			g.fail(g.autoscale(at.Seconds()))
		}
		for _, record := range g.arrivals(r, at.Seconds()) {
			client.Produce(ctx, record, func(_ *kgo.Record, err error) { g.fail(err) })
		}
		if err := client.Flush(ctx); err != nil {
			return err
		}
		for ; len(changes) > 0 && changes[0].at <= at.Seconds(); changes = changes[1:] {
			if err := g.apply(changes[0]); err != nil {
				return err
			}
		}
	}
	return nil
}

// arrivals generates the random records for one tick. They arrive as a Poisson
// process and have distinct keys. Each takes 50% to 150% of the mean processing
// time, unless the workload has a tail.
func (g *group) arrivals(r *rand.Rand, t float64) (records []*kgo.Record) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var byNumber [partitions]int32
	for p, l := range g.logs {
		byNumber[l.number] = int32(p)
	}
	for number, p := range byNumber {
		l, expected := &g.logs[p], g.load.rate(t, number)*tick.Seconds()
		for x := r.ExpFloat64(); x < expected; x += r.ExpFloat64() {
			records = append(records, &kgo.Record{Partition: p, Key: []byte(strconv.Itoa(len(l.records)))})
			cost := g.load.cost(t, number) * g.load.spread(r)
			l.records = append(l.records, record{produced: t + g.load.delay(number), cost: cost})
			l.lag++
		}
	}
	return records
}

// spread returns a random factor for a record's cost, with a mean of 1.
func (w workload) spread(r *rand.Rand) float64 {
	if w.tail == 0 {
		return 0.5 + r.Float64()
	}
	return math.Exp(w.tail*r.NormFloat64() - w.tail*w.tail/2)
}
