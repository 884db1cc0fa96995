package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// The values of --scene.
const (
	sceneChanges = "changes"
	sceneLoad    = "load"
)

const (
	recordCost   = 10 * time.Millisecond // handler time per record
	loadSample   = 2 * time.Second       // sampling interval
	loadDuration = 30 * time.Second
	maxDuration  = 10 * time.Minute // the duration is limited because all records stay in memory
)

// rates lists, for each member, the records per second of its initial
// partitions. A member can handle 100 records per second, so the first member
// is overloaded.
var rates = [...][4]int{{50, 40, 30, 20}, {12, 10, 8, 6}, {12, 10, 8, 6}}

const loadPartitions = len(rates) * len(rates[0])

// checkLoadScene rejects flags that do not apply to the load scene, and
// validates --duration.
func (o *options) checkLoadScene(flags *pflag.FlagSet) error {
	for _, name := range []string{"strategy", "topics", "members", "pace", "seed", "html"} {
		if flags.Changed(name) {
			return cmdutil.Usage("--%s cannot be used with --scene load", name)
		}
	}
	if !flags.Changed("duration") {
		o.duration = loadDuration
	}
	if o.duration < loadSample || o.duration > maxDuration {
		return cmdutil.Usage("--duration %v: with --scene load, it must be between %v and %v",
			o.duration, loadSample, maxDuration)
	}
	return nil
}

// playLoad runs the load scene until its time is up or ctx ends.
func playLoad(ctx context.Context, o *options) error {
	o.io.Linger.Store(int64(2 * closing))
	cluster, err := embedded.Start(ctx, o.cluster)
	if err != nil {
		return err
	}
	defer cluster.Close()

	// The order of the defers matters: the members are cancelled and have
	// exited before the cluster closes.
	var members sync.WaitGroup
	defer members.Wait()
	scene, fail := context.WithCancelCause(ctx)
	defer fail(nil)

	groups := []*loadGroup{{name: "sticky", spec: "sticky?cooperative"}, {name: "load", spec: "load?cooperative"}}
	for _, g := range groups {
		if err := g.start(scene, cluster, &members, fail); err != nil {
			return err
		}
	}

	reporter := &loadReport{io: o.io, format: o.format, groups: groups}
	if err := reporter.introduce(); err != nil {
		return err
	}

	// A partition's rate depends on its first owner, so the producer starts
	// only once the groups are assigned.
	if err := awaitEven(scene, groups); err != nil {
		return err
	}
	producer, err := startFeed(cluster, fail, func(ctx context.Context, f *feed) { f.runSkewed(ctx, groups) })
	if err != nil {
		return err
	}
	defer producer.close()

	reporter.began = time.Now()
	for elapsed := time.Duration(0); elapsed < o.duration; {
		elapsed += loadSample
		if o.duration-elapsed < loadSample/2 { // avoid a very short last interval
			elapsed = o.duration
		}

		select {
		case <-scene.Done():
			// If ctx is still live, a member or the producer has failed. An
			// interrupt only ends the scene early.
			if ctx.Err() == nil {
				return context.Cause(scene)
			}
			return reporter.summarise()
		case <-time.After(time.Until(reporter.began.Add(elapsed))):
		}
		if err := reporter.sample(); err != nil {
			return err
		}
	}
	return reporter.summarise()
}

// awaitEven waits until all members own the same number of partitions, then
// sets each partition's produce rate. The compared groups thus start with the
// same utilisation.
func awaitEven(ctx context.Context, groups []*loadGroup) error {
	late := time.After(stableTimeout)
	for slices.ContainsFunc(groups, func(g *loadGroup) bool { return !g.takeRates() }) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-late:
			return errors.New("the groups did not become stable within " + stableTimeout.String())
		case <-time.After(frame):
		}
	}
	return nil
}

// runSkewed produces to the groups' topics at their rates, until ctx ends.
func (f *feed) runSkewed(ctx context.Context, groups []*loadGroup) {
	defer f.producer.AsyncClose()
	tick := time.NewTicker(recordCost)
	defer tick.Stop()
	began, sent := time.Now(), make([][loadPartitions]int, len(groups))
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := time.Now()
		for i, g := range groups {
			for p, rate := range g.rates {
				for n := &sent[i][p]; *n < int(now.Sub(began).Seconds()*float64(rate)); *n++ {
					f.producer.Input() <- &sarama.ProducerMessage{
						Topic: g.topic(), Partition: int32(p), Timestamp: now,
						Value: sarama.StringEncoder(fmt.Sprintf("number %d", *n)),
					}
				}
			}
		}
	}
}
