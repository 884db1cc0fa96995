package demo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/spf13/pflag"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/strategy"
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

// A loadGroup is one strategy's consumer group under --scene load. Each group
// reads its own topic.
type loadGroup struct {
	name, spec string
	members    []*consumer.Consumer
	rates      [loadPartitions]int // records per second; set before the producer starts

	mu      sync.Mutex
	handler [loadPartitions]string // the member that handled each partition's latest record
	recent  time.Duration          // the worst latency since the last sample
	tally   tally
}

// A tally holds the statistics that a group's handlers have collected so far.
type tally struct {
	worst          time.Duration // highest latency
	last           time.Duration // the worst latency in the last sample
	moves, records int
}

func (g *loadGroup) topic() string { return "orders-" + g.name }

// start creates the topic and starts the members, which run until ctx ends.
func (g *loadGroup) start(
	ctx context.Context, cluster *embedded.Cluster, running *sync.WaitGroup, fail func(error),
) error {
	if err := cluster.Create(ctx, embedded.Topic{Name: g.topic(), Partitions: int32(loadPartitions)}); err != nil {
		return err
	}
	assignor, err := specs.ParseForMember(g.spec) // the assignor is stateless, so all members can share it
	if err != nil {
		return err
	}

	for i := range rates {
		name := fmt.Sprintf("member-%d", i+1)
		conf := cluster.Config(name)
		conf.Consumer.MaxWaitTime = heartbeat
		instance, err := consumer.New(consumer.Config{
			Brokers: cluster.Addrs(), Group: g.name, Topics: []string{g.topic()},
			Assignors:   []strategy.Assignor{assignor},
			MeasureLoad: true, Sarama: conf, HeartbeatInterval: heartbeat, CloseTimeout: closing,
			Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			return err
		}
		g.members = append(g.members, instance)

		// A member handles one record at a time, over all its partitions. The
		// lock is a channel, because waiting on a sync.Mutex would stall
		// virtual time in tests.
		busy := make(chan struct{}, 1)
		running.Go(func() {
			err := instance.Run(ctx, func(_ context.Context, r *consumer.Message) error {
				busy <- struct{}{}
				time.Sleep(recordCost)
				<-busy
				g.handled(name, r)
				return nil
			})
			if err != nil {
				fail(fmt.Errorf("%s, %s: %w", g.spec, name, err))
			}
		})
	}
	return nil
}

// takeRates sets the rate at which records are produced to each partition,
// based on the partition's owner. It returns false unless every member owns the
// expected number of partitions.
func (g *loadGroup) takeRates() bool {
	clear(g.rates[:])
	for i, m := range g.members {
		owned := m.Stats().Owned
		if strategy.Count(owned) != len(rates[i]) {
			return false
		}
		for k, p := range owned[0].Partitions {
			if g.rates[p] != 0 { // the partition changed owner during this loop
				return false
			}
			g.rates[p] = rates[i][k]
		}
	}
	return true
}

func (g *loadGroup) handled(member string, r *consumer.Message) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if last := g.handler[r.Partition]; last != "" && last != member {
		g.tally.moves++
	}
	g.handler[r.Partition], g.recent = member, max(g.recent, time.Since(r.Timestamp()))
	g.tally.worst = max(g.tally.worst, g.recent)
	g.tally.records++
}

// sample ends the current sampling interval and returns each member's
// utilisation.
func (g *loadGroup) sample() (utilisation []float64) {
	for _, m := range g.members {
		n := 0.0
		if l := m.Stats().Load; l != nil {
			n = l.Utilisation
		}
		utilisation = append(utilisation, n)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tally.last, g.recent = g.recent, 0
	return utilisation
}

func (g *loadGroup) totals() tally {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.tally
}

// A loadReport prints the output of --scene load, line by line.
type loadReport struct {
	report
	groups []*loadGroup
	began  time.Time // when the producer started
}

// A loadRecord is one JSON object in the output of --scene load.
type loadRecord struct {
	Event          string    `json:"event"` // load, load_end
	Time           string    `json:"time"`
	ElapsedMS      int64     `json:"elapsed_ms"`
	Strategy       string    `json:"strategy"`
	LatencyMS      int64     `json:"latency_ms"`
	WorstLatencyMS int64     `json:"worst_latency_ms"`
	Utilisation    []float64 `json:"utilisation,omitempty"`
	Moves          int       `json:"moves"`
	Records        int       `json:"records"`
}

func (r *loadReport) introduce() error {
	if r.format == output.JSON {
		return nil
	}
	text := fmt.Sprintf("Two groups of %d members read %d partitions each. A member handles one record at a time, "+
		"in %v. The partitions of the first member get more records than it can handle. "+
		"LATENCY is the longest time from producing a record to having handled it. "+
		"UTILISATION is the share of its time that each member needs for its records. "+
		"MOVES counts the partitions that have changed owner.",
		len(rates), loadPartitions, recordCost)
	dst := append(r.io.Terminal().Wrap(nil, output.Cell{Text: text}), "\n\n      "...)
	for _, g := range r.groups {
		dst = fmt.Appendf(dst, "%32s", g.spec)
	}
	dst = append(dst, "\n  TIME"...)
	for range r.groups {
		dst = fmt.Appendf(dst, "%10s%15s%7s", "LATENCY", "UTILISATION", "MOVES")
	}
	return r.io.Out.Send(append(dst, '\n'))
}

// sample prints what has happened since the last sample.
func (r *loadReport) sample() error {
	line := fmt.Appendf(nil, "%5.0fs", time.Since(r.began).Seconds())
	for _, g := range r.groups {
		utilisation := g.sample()
		if r.format == output.JSON {
			if err := r.printJSON("load", g, utilisation); err != nil {
				return err
			}
			continue
		}
		t := g.totals()
		line = fmt.Appendf(line, "%9.2fs", t.last.Seconds())
		for _, n := range utilisation {
			line = fmt.Appendf(line, " %4s", output.Utilisation(n).Text)
		}
		line = fmt.Appendf(line, "%7d", t.moves)
	}
	if r.format == output.JSON {
		return nil
	}
	return r.io.Out.Send(append(line, '\n'))
}

func (r *loadReport) summarise() error {
	grid := &output.Grid{Columns: []output.Column{
		{Title: "STRATEGY"}, {Title: "WORST LATENCY", Right: true}, {Title: "AT THE END", Right: true},
		{Title: "MOVES", Right: true}, {Title: "RECORDS", Right: true},
	}}
	for _, g := range r.groups {
		if r.format == output.JSON {
			if err := r.printJSON("load_end", g, nil); err != nil {
				return err
			}
			continue
		}
		t := g.totals()
		grid.Row(output.Cell{Text: g.spec}, secondsCell(t.worst), secondsCell(t.last),
			output.Cell{Text: strconv.Itoa(t.moves)}, output.Cell{Text: strconv.Itoa(t.records)})
	}
	if r.format == output.JSON {
		return nil
	}
	return r.io.Out.Send(grid.Append([]byte{'\n'}, r.io.Terminal()))
}

func (r *loadReport) printJSON(event string, g *loadGroup, utilisation []float64) error {
	t := g.totals()
	line, err := output.EncodeJSON(loadRecord{
		Event: event, Time: time.Now().Format(time.RFC3339Nano), ElapsedMS: time.Since(r.began).Milliseconds(),
		Strategy: g.spec, LatencyMS: t.last.Milliseconds(), WorstLatencyMS: t.worst.Milliseconds(),
		Utilisation: utilisation, Moves: t.moves, Records: t.records,
	})
	if err != nil {
		return err
	}
	return r.io.Out.Send(line)
}
