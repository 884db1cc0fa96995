package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// stateName names the scenario in which members load and save a state for each
// partition.
const stateName = "state"

const statePartitions = 24

// stateEvents names the windows of a run, in the order of [playState].
var stateEvents = []string{"join", "rejoin", "stop", "crash"}

// stateClients are the clients of the scenario. [startSarama] puts Sarama's
// group into the wrapper if the member has a [service].
var stateClients = []client{
	{"saramawrap/eager", saramaEager.start},
	{"saramawrap/cooperative", saramaCooperative.start},
	{"franz-go", startFranz},
}

// stateTimings are the durations that the scenario gives to every client.
type stateTimings struct {
	load, save time.Duration // of one partition's state
	session    time.Duration // the session timeout
}

// usualTimings has Sarama's default session timeout. With franz-go's default of
// 45 s, a crash would compare only the two defaults.
var usualTimings = stateTimings{load: time.Second, save: 200 * time.Millisecond, session: 10 * time.Second}

// measureState lets the clients take turns. Groups that ran side by side would
// compete for the broker's CPU time, which could lengthen their pauses.
func (r *runner) measureState(ctx context.Context, cluster *kafkatest.Cluster) ([]table, error) {
	list := r.choose(slices.Clone(stateClients)...)
	results := make([][]result, len(list))
	for run := range r.runs {
		for i, c := range list {
			measured, err := r.runState(ctx, cluster.Addrs(), c, usualTimings, run)
			if err != nil {
				return nil, err
			}
			results[i] = append(results[i], measured)
		}
	}
	return []table{stateTable(list, results)}, nil
}

// runState runs the scenario once, and logs each event. It fails unless every
// saved state has counted exactly the records of its partition.
func (r *runner) runState(ctx context.Context, brokers []string, c client, t stateTimings, run int) (result, error) {
	saved := &store{stateTimings: t}
	var played *stage
	sc := scenario{name: stateName}
	sc.adapt = func(s *settings) { s.partitions, s.every = statePartitions, 20*time.Millisecond }
	sc.play = func(g *stage, run int) error {
		played, g.app.store = g, saved
		return playState(g, run)
	}
	measured, err := r.runOnce(ctx, brokers, sc, c, run)
	if err != nil {
		return result{}, err
	}

	what := fmt.Sprintf("%s, %s, run %d", sc, c, run+1)
	for i, g := range measured.windows {
		r.progress.Printf("%s, %s: %d moved, %d loaded; stay %s ms, move %s ms, together %.0f ms, control %.0f ms",
			what, stateEvents[i], len(g.moved), measured.loads[i], spread(g.kept), spread(g.moved), g.sum(),
			g.control[0])
	}
	for p, want := range played.producer.produced {
		if got := saved.counts[p].Load(); got != want {
			return result{}, fmt.Errorf("%s: partition %d has saved a count of %d, want %d", what, p, got, want)
		}
	}
	return measured, nil
}

// playState takes one group through [stateEvents]. Each event involves three
// members.
func playState(g *stage, run int) error {
	watch := func(event func() error, newMembers ...string) error {
		if err := g.form(run, newMembers...); err != nil {
			return err
		}
		before := g.app.store.loads.Load()
		err := g.watch(event)
		g.result.loads = append(g.result.loads, g.app.store.loads.Load()-before)
		return err
	}

	if err := watch(func() error { return g.start("c") }, "a", "b"); err != nil {
		return err
	}
	if err := watch(g.rejoin); err != nil {
		return err
	}
	if err := watch(func() error { return g.stop("b") }); err != nil {
		return err
	}
	return watch(g.crash, "d")
}

// rejoin makes the newest member start a rebalance. The journal does not see a
// rebalance that moves nothing, so rejoin waits for a new generation. It then
// waits for one more heartbeat, which would reveal a second rebalance.
func (s *stage) rejoin() error {
	newest := s.members[len(s.members)-1].service
	before := newest.generation()
	if err := newest.rejoin(); err != nil {
		return err
	}
	if err := s.until("a new generation begins", func() bool { return newest.generation() > before }); err != nil {
		return err
	}
	return s.sleep(s.settings.interval() + 500*time.Millisecond)
}

// crash cuts the oldest member off from the brokers and the store, and then
// stops it. The group learns of the crash when the member's session expires.
func (s *stage) crash() error {
	oldest := s.members[0]
	oldest.service.crash()
	_ = s.stop(oldest.name) // the member cannot reach its coordinator, so leaving may fail
	return nil
}

// stateTable returns a row for each event and client, with the medians of the
// client's runs.
func stateTable(list []client, results [][]result) table {
	t := table{{
		"event", "client", "states loaded",
		"longest pause, kept", "longest pause, moved", "all pauses together", "noise",
	}}
	for event, name := range stateEvents {
		for i, runs := range results {
			longest := func(pauses func(gaps) []float64) string {
				figure := stats.MedianOf(runs, func(r result) float64 {
					return slices.Max(append([]float64{0}, pauses(r.windows[event])...))
				})
				if figure == 0 {
					return none
				}
				return fmt.Sprintf("%.0f ms", figure)
			}
			together := stats.MedianOf(runs, func(r result) float64 { return r.windows[event].sum() })
			t = append(t, []string{
				name, list[i].name,
				fmt.Sprintf("%.0f", stats.MedianOf(runs, func(r result) float64 { return float64(r.loads[event]) })),
				longest(func(g gaps) []float64 { return g.kept }),
				longest(func(g gaps) []float64 { return g.moved }),
				fmt.Sprintf("%.1f s", together/1e3),
				longest(func(g gaps) []float64 { return g.control }),
			})
		}
	}
	return t
}

// A store holds the saved states of one group. A partition's state is the
// number of its handled records, which is also the offset of its next record.
// A store is safe for concurrent use.
type store struct {
	stateTimings
	counts [statePartitions]atomic.Int64
	loads  atomic.Int64
}

// A service is the part of a member that keeps its partitions' states.
type service struct {
	member *member
	states callbacks.PartitionState[*int64]

	alive context.Context // cancelled by crash
	crash context.CancelFunc

	// The client sets these functions when the member starts.
	rejoin     func() error
	generation func() int32

	session atomic.Pointer[sarama.ConsumerGroupSession] // Sarama's latest session
}

func newService(m *member) *service {
	s := &service{member: m}
	s.alive, s.crash = context.WithCancel(context.Background())
	s.states.Load = func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*int64, error) {
		m.store.loads.Add(1)
		time.Sleep(m.store.load)
		count := m.store.counts[p.Partition].Load()
		return &count, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: count})
	}
	s.states.Save = func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, count *int64) error {
		time.Sleep(m.store.save)
		if s.alive.Err() == nil {
			m.store.counts[p.Partition].Store(*count)
		}
		return nil
	}
	return s
}

// state returns a partition's state, or nil if the member holds none.
func (s *service) state(partition int32) *int64 {
	count, _ := s.states.Get(strategy.TopicPartition{Topic: s.member.topic, Partition: partition})
	return count
}

// count adds a record to its partition's state, and reports whether it did so.
// The run fails if the record is not the next one of the state, because a
// skipped and a repeated record would cancel out in the final count.
func (s *service) count(partition int32, offset int64) bool {
	switch count := s.state(partition); {
	case s.alive.Err() != nil: // a crashed member handles nothing
	case count == nil:
		s.member.fail(fmt.Errorf("partition %d delivered offset %d without a state", partition, offset))
	case *count != offset:
		s.member.fail(fmt.Errorf("partition %d delivered offset %d, want %d", partition, offset, *count))
	default:
		*count++
		return true
	}
	return false
}

// Dial opens a connection that closes when the member crashes.
func (s *service) Dial(network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(s.alive, network, addr)
	if err == nil {
		context.AfterFunc(s.alive, func() { _ = conn.Close() }) // the client may have closed it already
	}
	return conn, err
}

// newConsumerGroup returns the wrapper's group, with the states as callbacks.
// The strategy in conf decides whether the group is eager or cooperative.
func (s *service) newConsumerGroup(brokers []string, name string, conf *sarama.Config) (sarama.ConsumerGroup, error) {
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, s
	conf.Consumer.Group.Session.Timeout = s.member.store.session
	group, err := saramawrap.Options{
		Assignors: []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})},
		Callbacks: &s.states,
		Logger:    slog.New(slog.DiscardHandler),
	}.NewConsumerGroup(brokers, name, conf)
	s.rejoin = func() error { return group.(saramawrap.Group).Rejoin("to measure a rebalance") }
	s.generation = func() int32 { return (*s.session.Load()).GenerationID() }
	return group, err
}

// franzOptions returns the options that make franz-go load the states.
func (s *service) franzOptions(f *franzMember) []kgo.Opt {
	s.rejoin = func() error {
		f.client.ForceRebalance()
		return nil
	}
	s.generation = func() int32 {
		_, generation := f.client.GroupMetadata()
		return generation
	}
	dial := func(_ context.Context, network, addr string) (net.Conn, error) { return s.Dial(network, addr) }
	return []kgo.Opt{
		kgo.Dialer(dial), kgo.SessionTimeout(s.member.store.session), kgo.AdjustFetchOffsetsFn(s.load),
		kgo.WithContext(s.alive), // otherwise a crashed member's Close would retry its requests for a long time
	}
}

// franzOffsets holds offsets by topic and partition.
type franzOffsets = map[string]map[int32]kgo.Offset

// load loads the states of franz-go's new partitions, and replaces their
// committed offsets with those of the states.
func (s *service) load(_ context.Context, offsets franzOffsets) (franzOffsets, error) {
	topic := s.member.topic
	added := strategy.TopicPartitions{Topic: topic}
	for p := range offsets[topic] {
		if s.state(p) == nil { // franz-go asks again if a rebalance interrupted the last call
			added.Partitions = append(added.Partitions, p)
		}
	}
	assignment := &callbacks.Assignment{Added: []strategy.TopicPartitions{added}}
	if err := s.states.Assigned(s.alive, assignment); err != nil {
		return nil, err
	}
	for p := range offsets[topic] {
		offsets[topic][p] = kgo.NewOffset().At(*s.state(p))
	}
	return offsets, nil
}

// save saves the states of franz-go's revoked partitions.
func (s *service) save(partitions []int32) {
	removed := []strategy.TopicPartitions{{Topic: s.member.topic, Partitions: partitions}}
	if err := s.states.Revoked(context.Background(), &callbacks.Revocation{Removed: removed}); err != nil {
		s.member.fail(err)
	}
}
