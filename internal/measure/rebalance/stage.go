package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// settings are the same for all runs of a scenario.
type settings struct {
	Partitions int32         `json:"partitions"`
	Every      time.Duration `json:"every"`             // interval between a partition's records
	Heartbeat  time.Duration `json:"heartbeat"`         // 0 selects the client's default interval
	Slow       time.Duration `json:"slow,omitempty"`    // how long a slow revoke callback takes
	Members    int           `json:"members,omitempty"` // group size, in scenarios that vary it
	Quiet      time.Duration `json:"quiet,omitempty"`   // time without changes until a group counts as stable
	Patience   time.Duration `json:"patience"`          // timeout for a group to settle

	Overload int `json:"overload,omitempty"` // busy threads per core in the scenario "crowd"

	backlog int64    // records per partition that are produced up front
	keys    keySpace // the distribution of record keys; nil if records have no keys

	consumerProtocol bool // members use KIP-848, with the broker's timings
}

// heartbeat returns the members' heartbeat interval.
func (s settings) heartbeat() time.Duration {
	if s.consumerProtocol {
		return brokerInterval
	}
	if s.Heartbeat > 0 {
		return s.Heartbeat
	}
	return 3 * time.Second
}

// quiet returns how long a group must stay unchanged to count as stable. The
// default exceeds a heartbeat interval, so that members have time to notice a
// pending rebalance.
func (s settings) quiet() time.Duration {
	if s.Quiet > 0 {
		return s.Quiet
	}
	return s.heartbeat() + 500*time.Millisecond
}

// A stage holds one run's topic, producer, control reader and consumer group.
// It is not safe for concurrent use.
type stage struct {
	ctx      context.Context
	settings settings
	client   *client
	other    *client // the second client library, if the group mixes two
	commits  commits
	static   bool // members have instance ids
	outside  bool // each member runs in its own process
	guards   guards
	app      application // the simulated application for members that start from now on
	roles    roles
	brokers  []string
	link     *link  // if set, members that start from now on use it
	topic    string // also used as the group's name

	kafka      sarama.Client
	admin      sarama.ClusterAdmin
	journal    *journal
	producer   *producer
	control    *control
	members    []*actor
	windows    []window
	generation int32 // the generation when measuring began
	pool       *Pool // worker pool results; nil if the scenario uses no workers
}

// An actor is a running member.
type actor struct {
	name string
	running
}

// runs counts the benchmark runs of this process, so that each gets its own
// number.
var runs atomic.Int64

// openStage connects to the brokers for one run. The caller must close the
// stage.
func openStage(ctx context.Context, brokers []string, c *client, how commits, s settings) (*stage, error) {
	g := &stage{
		ctx: ctx, settings: s, client: c, commits: how, brokers: brokers,
		topic: fmt.Sprintf("run-%d-%d", time.Now().Unix(), runs.Add(1)), journal: newJournal(s.Partitions),
		roles: roles{waits: how == commitSync},
	}
	var err error
	g.kafka, err = sarama.NewClient(brokers, saramaConfig())
	if err != nil {
		return nil, err
	}
	g.admin, err = sarama.NewClusterAdminFromClient(g.kafka)
	if err != nil {
		return nil, errors.Join(err, g.kafka.Close())
	}
	return g, nil
}

// create creates the topic, and starts the producer and the control reader.
// replicas lists each partition's brokers; nil means all brokers.
func (s *stage) create(replicas map[int32][]int32) error {
	detail := &sarama.TopicDetail{NumPartitions: s.settings.Partitions, ReplicationFactor: int16(len(s.brokers))}
	if replicas != nil {
		detail = &sarama.TopicDetail{NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: replicas}
	}
	if err := s.admin.CreateTopic(s.topic, detail, false); err != nil {
		return fmt.Errorf("creating topic %s: %w", s.topic, err)
	}
	if err := s.until("the new topic has leaders", func() bool {
		partitions, err := s.kafka.Partitions(s.topic)
		return s.kafka.RefreshMetadata(s.topic) == nil && err == nil && len(partitions) == int(s.settings.Partitions)
	}); err != nil {
		return err
	}
	var err error
	s.producer, err = startProducer(s.brokers, s.topic, s.settings)
	if err != nil {
		return err
	}
	s.control, err = startControl(s.kafka, s.topic, s.settings.Partitions, s.journal)
	return err
}

func (s *stage) start(names ...string) error {
	for _, name := range names {
		if err := s.launch(s.client, &member{name: name, instance: s.instance(name), commits: s.commits}); err != nil {
			return err
		}
	}
	return nil
}

// launch fills in the member's remaining settings from s, and starts the
// member.
func (s *stage) launch(c *client, m *member) error {
	m.brokers = s.brokers
	if s.link != nil {
		m.link, m.brokers = s.link, s.link.brokers
	}
	m.group = s.topic
	m.topic = s.topic
	m.heartbeat = s.settings.Heartbeat
	m.listener = s.journal
	m.guards, m.application = s.guards, s.app
	m.consumerProtocol = s.settings.consumerProtocol
	start := c.start
	if s.outside {
		start = c.outside
	}
	started, err := start(s.ctx, m)
	if err != nil {
		return fmt.Errorf("starting member %s: %w", m.name, err)
	}
	s.members = append(s.members, &actor{m.name, started})
	return nil
}

func (s *stage) member(name string) (*actor, error) {
	for _, a := range s.members {
		if a.name == name {
			return a, nil
		}
	}
	return nil, fmt.Errorf("there is no member %s", name)
}

// stop shuts a member down cleanly.
func (s *stage) stop(name string) error {
	leaving, err := s.member(name)
	if err != nil {
		return err
	}
	s.members = slices.DeleteFunc(s.members, func(a *actor) bool { return a == leaving })
	return leaving.leave()
}

// kill kills a member's process.
func (s *stage) kill(name string) error {
	victim, err := s.member(name)
	if err != nil {
		return err
	}
	s.members = slices.DeleteFunc(s.members, func(a *actor) bool { return a == victim })
	return victim.kill()
}

// leave stops the member and waits for it. After a timeout, it abandons the
// member.
func (a *actor) leave() error {
	left := make(chan error, 1)
	go func() { left <- a.stop() }()
	select {
	case err := <-left:
		if err != nil {
			err = fmt.Errorf("member %s, leaving: %w", a.name, err)
		}
		return err
	case <-time.After(patience + 5*time.Second):
		return fmt.Errorf("member %s has not left in %v", a.name, patience)
	}
}

// settle waits until the members share the partitions and nothing changes any more.
func (s *stage) settle() error {
	names := make([]string, len(s.members))
	for i, a := range s.members {
		names[i] = a.name
	}
	err := s.until("the group settles", func() bool { return s.journal.settled(names, s.settings.quiet()) })
	if err != nil {
		err = fmt.Errorf("%w; its members have %v", err, s.journal.owners())
	}
	return err
}

// phase sleeps so that each run starts at a different point of the heartbeat
// interval.
func (s *stage) phase(run int) error {
	const golden = 0.618 // multiples of the golden ratio have evenly spread fractional parts
	part := golden * float64(run+1)
	return s.sleep(time.Duration((part - float64(int(part))) * float64(s.settings.heartbeat())))
}

// watch calls a function that changes the group. It records the time window
// from that call until the group is stable again.
func (s *stage) watch(do func() error) error {
	if len(s.windows) == 0 {
		s.generation = s.journal.counters().generation
	}
	w := window{from: time.Now()}
	if err := do(); err != nil {
		return err
	}
	if err := s.settle(); err != nil {
		return err
	}
	w.to = time.Now()
	s.windows = append(s.windows, w)
	return nil
}

func (s *stage) sleep(d time.Duration) error { return poll.Sleep(s.ctx, d) }

// until waits for a condition. It fails after a timeout, or if a member fails.
func (s *stage) until(what string, is func() bool) error {
	deadline := time.Now().Add(s.settings.Patience)
	for !is() {
		if err := s.journal.err(); err != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("waited %v and still not: %s", s.settings.Patience, what)
		}
		if err := s.sleep(20 * time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// finish stops the producer and waits until all produced records are delivered.
// It then stops the members and returns the results. Missing records count as
// lost, and cause no error.
func (s *stage) finish() (Run, error) {
	result := Run{Rounds: int(s.journal.counters().generation - s.generation)}
	produced, err := s.producer.stop(s.ctx)
	if err != nil {
		return result, err
	}

	// A timeout is no error here: records that never arrive count as lost
	// below.
	_ = s.until("all is delivered, and commits are answered", func() bool {
		deliveries, _ := s.journal.read()
		c := s.journal.counters()
		return lost(deliveries, produced) == 0 && c.sent == c.answered
	})
	if err := s.stopAll(); err != nil {
		return result, err
	}
	if err := errors.Join(s.control.stop(), s.journal.err(), s.ctx.Err()); err != nil {
		return result, err
	}

	// Members commit as they stop, so the offsets are final only now.
	committed, err := s.committed()
	if err != nil {
		return result, err
	}
	for p, n := range produced {
		result.Uncommitted += int(n - committed[p])
	}

	deliveries, control := s.journal.read()
	result.Repeated = repeated(deliveries)
	result.Lost = lost(deliveries, produced)

	// The control reads outside the group, so rebalances do not cause its gaps.
	inside := byPartition(deliveries, s.settings.Partitions)
	outside := byPartition(control, s.settings.Partitions)
	for _, w := range s.windows {
		result.add(w, inside, outside, s.roles)
	}

	result.Pool = s.pool
	if result.Pool != nil {
		for _, list := range inside {
			result.Pool.Disordered += s.settings.keys.disordered(list)
		}
	}
	return result, nil
}

// stopAll has all members leave at the same time.
func (s *stage) stopAll() error {
	errs := make([]error, len(s.members))
	var wait sync.WaitGroup
	for i, a := range s.members {
		wait.Go(func() { errs[i] = a.leave() })
	}
	wait.Wait()
	s.members = nil
	return errors.Join(errs...)
}

// committed fetches the group's offsets from its current coordinator. A
// partition without a commit has offset 0.
func (s *stage) committed() ([]int64, error) {
	if err := s.kafka.RefreshCoordinator(s.topic); err != nil {
		return nil, err
	}
	all := make([]int32, s.settings.Partitions)
	for p := range all {
		all[p] = int32(p)
	}
	answer, err := s.admin.ListConsumerGroupOffsets(s.topic, map[string][]int32{s.topic: all})
	if err != nil {
		return nil, err
	}
	if answer.Err != sarama.ErrNoError {
		return nil, answer.Err
	}
	offsets := make([]int64, len(all))
	for p := range all {
		block := answer.GetBlock(s.topic, int32(p))
		if block == nil || block.Err != sarama.ErrNoError {
			return nil, fmt.Errorf("the committed offset of partition %d is not told", p)
		}
		offsets[p] = max(0, block.Offset)
	}
	return offsets, nil
}

// close stops the members, the producer and the control reader, and deletes the
// topic.
func (s *stage) close() {
	_ = s.stopAll() // finish has already returned any relevant error
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if s.producer != nil {
		_, _ = s.producer.stop(ctx)
	}
	if s.control != nil {
		_ = s.control.stop()
	}
	if s.producer != nil {
		_ = s.admin.DeleteTopic(s.topic) // the brokers are temporary anyway
	}
	_ = s.admin.Close() // also closes s.kafka
}
