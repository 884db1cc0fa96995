package main

import (
	"cmp"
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

const (
	usualPartitions = 12
	usualInterval   = 10 * time.Millisecond // between a partition's records
	patience        = 90 * time.Second      // for each wait of a stage
)

// settings are the same for all runs of a scenario.
type settings struct {
	partitions int32
	every      time.Duration // interval between a partition's records
	heartbeat  time.Duration // 0 selects the client's default interval
	quiet      time.Duration // time without changes until a group has settled; 0 selects the default
	backlog    int64         // records per partition that are produced up front
	keys       keySpace      // the distribution of record keys; nil if records have no keys

	consumerProtocol bool // members use KIP-848, with the broker's timings
}

// interval returns the members' heartbeat interval.
func (s settings) interval() time.Duration {
	if s.consumerProtocol {
		return 5 * time.Second // the default of group.consumer.heartbeat.interval.ms
	}
	return cmp.Or(s.heartbeat, 3*time.Second)
}

// A result holds the figures of one run.
type result struct {
	windows                    []gaps
	lost, repeated, disordered int // records

	rate, bound float64       // records a second with workers: the measured and the highest possible
	restart     time.Duration // from a restart to the first record
	loads       []int64       // the number of states loaded in each window
}

// A stage holds one run's topic, producer, control reader and consumer group.
// It is not safe for concurrent use.
type stage struct {
	ctx      context.Context
	settings settings
	client   client
	brokers  []string
	topic    string      // also the group's name
	app      application // of the members that start from now on
	link     *link       // if set, members that start from now on use it

	kafka    sarama.Client
	admin    sarama.ClusterAdmin
	journal  *journal
	producer *producer
	control  *control
	members  []*member
	windows  []window
	result   result // complete after finish
}

// stages counts the stages of this process, so that each gets its own topic.
var stages atomic.Int64

// newStage returns a stage for one run. The caller must open and close it.
func newStage(ctx context.Context, brokers []string, c client, s settings) *stage {
	return &stage{
		ctx: ctx, settings: s, client: c, brokers: brokers,
		topic: fmt.Sprintf("run-%d-%d", time.Now().Unix(), stages.Add(1)), journal: newJournal(s.partitions),
	}
}

// open creates the topic, and starts the producer and the control reader.
func (s *stage) open() (err error) {
	s.kafka, err = sarama.NewClient(s.brokers, saramaConfig())
	if err != nil {
		return err
	}
	s.admin, err = sarama.NewClusterAdminFromClient(s.kafka)
	if err != nil {
		return errors.Join(err, s.kafka.Close())
	}

	detail := &sarama.TopicDetail{NumPartitions: s.settings.partitions, ReplicationFactor: int16(len(s.brokers))}
	if err := s.admin.CreateTopic(s.topic, detail, false); err != nil {
		return fmt.Errorf("creating topic %s: %w", s.topic, err)
	}
	if err := s.until("the new topic has leaders", func() bool {
		partitions, err := s.kafka.Partitions(s.topic)
		return s.kafka.RefreshMetadata(s.topic) == nil && err == nil && len(partitions) == int(s.settings.partitions)
	}); err != nil {
		return err
	}

	s.producer, err = startProducer(s.brokers, s.topic, s.settings)
	if err != nil {
		return err
	}
	s.control, err = startControl(s.kafka, s.topic, s.settings.partitions, s.journal)
	return err
}

// form starts members, waits until the group has settled, and then sleeps for
// part of a heartbeat interval.
func (s *stage) form(run int, names ...string) error {
	if err := s.start(names...); err != nil {
		return err
	}
	if err := s.settle(); err != nil {
		return fmt.Errorf("before anything has happened: %w", err)
	}
	return s.phase(run)
}

func (s *stage) start(names ...string) (err error) {
	for _, name := range names {
		m := &member{
			name: name, brokers: s.brokers, link: s.link, topic: s.topic, journal: s.journal,
			consumerProtocol: s.settings.consumerProtocol, heartbeat: s.settings.heartbeat, application: s.app,
		}
		if s.link != nil {
			m.brokers = s.link.brokers
		}
		if m.store != nil {
			m.service = newService(m)
		}
		m.stop, err = s.client.start(m)
		if err != nil {
			return fmt.Errorf("starting member %s: %w", name, err)
		}
		s.members = append(s.members, m)
	}
	return nil
}

// stop shuts a running member down cleanly.
func (s *stage) stop(name string) error {
	i := slices.IndexFunc(s.members, func(m *member) bool { return m.name == name })
	leaving := s.members[i]
	s.members = slices.Delete(s.members, i, i+1)
	return leaving.leave()
}

// settle waits until the members share the partitions and nothing changes any
// more. By default it waits for longer than a heartbeat interval, so that
// members have time to notice a pending rebalance.
func (s *stage) settle() error {
	quiet := cmp.Or(s.settings.quiet, s.settings.interval()+500*time.Millisecond)
	names := make([]string, len(s.members))
	for i, m := range s.members {
		names[i] = m.name
	}
	err := s.until("the group settles", func() bool { return s.journal.settled(names, quiet) })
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
	return s.sleep(time.Duration((part - float64(int(part))) * float64(s.settings.interval())))
}

// watch calls a function that changes the group. It records the time window
// from that call until the group is stable again.
func (s *stage) watch(do func() error) error {
	from := time.Now()
	if err := do(); err != nil {
		return err
	}
	if err := s.settle(); err != nil {
		return err
	}
	s.windows = append(s.windows, window{from, time.Now()})
	return nil
}

func (s *stage) sleep(d time.Duration) error { return poll.Sleep(s.ctx, d) }

// until waits for a condition. It fails after a timeout, or if a member fails.
func (s *stage) until(what string, is func() bool) error {
	deadline := time.Now().Add(patience)
	for !is() {
		if err := s.journal.err(); err != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("waited %v and still not: %s", patience, what)
		}
		if err := s.sleep(20 * time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// finish stops the producer and waits until all produced records are delivered.
// It then stops the members and completes the result. Missing records count as
// lost, and cause no error.
func (s *stage) finish() error {
	produced, err := s.producer.stop(s.ctx)
	if err != nil {
		return err
	}

	// A timeout is no error here: records that never arrive count as lost
	// below.
	_ = s.until("all is delivered", func() bool {
		deliveries, _ := s.journal.read()
		return lost(deliveries, produced) == 0
	})
	err = s.stopAll()
	s.control.stop()
	if err := errors.Join(err, s.journal.err(), s.ctx.Err()); err != nil {
		return err
	}

	deliveries, control := s.journal.read()
	s.result.repeated = repeated(deliveries)
	s.result.lost = lost(deliveries, produced)

	inside := byPartition(deliveries, s.settings.partitions)
	outside := byPartition(control, s.settings.partitions)
	for _, w := range s.windows {
		s.result.windows = append(s.result.windows, w.gaps(inside, outside))
	}
	if s.settings.keys != nil {
		for _, list := range inside {
			s.result.disordered += s.settings.keys.disordered(list)
		}
	}
	return nil
}

// stopAll has all members leave at the same time.
func (s *stage) stopAll() error {
	errs := make([]error, len(s.members))
	var wait sync.WaitGroup
	for i, m := range s.members {
		wait.Go(func() { errs[i] = m.leave() })
	}
	wait.Wait()
	s.members = nil
	return errors.Join(errs...)
}

// close stops the members, the producer and the control reader, and deletes the
// topic. The stage may be only partly open.
func (s *stage) close() {
	_ = s.stopAll() // finish has already returned any relevant error
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if s.producer != nil {
		_, _ = s.producer.stop(ctx)
	}
	if s.control != nil {
		s.control.stop()
	}
	if s.admin != nil {
		_ = s.admin.DeleteTopic(s.topic) // the brokers are temporary anyway
		_ = s.admin.Close()              // also closes s.kafka
	}
}
