package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// The failover scenario kills the group's coordinator.
const (
	failoverName    = "coordinator"
	failoverBrokers = 3
	failoverTitle   = "the group's coordinator is killed, one of three brokers; it leads no partition that is read"
)

// A trio is three brokers, one of which may have been killed.
type trio struct {
	*kafkatest.Cluster
	down bool
	dead int
}

func (t *trio) kill(id int) {
	t.Kill(id)
	t.down, t.dead = true, id
}

// revive restarts the killed broker and waits until it has caught up, so that
// the next failover loses no offsets.
func (t *trio) revive(ctx context.Context, s settings) error {
	if !t.down {
		return nil
	}
	t.Restart(t.dead)
	t.down = false
	g, err := openStage(ctx, t.Addrs(), nil, "", s)
	if err != nil {
		return err
	}
	defer g.close()
	return g.until("every broker has all offsets", g.replicated)
}

// replicated reports whether the replicas of __consumer_offsets are in sync.
func (s *stage) replicated() bool {
	topics, err := s.admin.DescribeTopics([]string{"__consumer_offsets"})
	if err != nil || len(topics) != 1 {
		return false
	}
	for _, p := range topics[0].Partitions {
		if len(p.Isr) != len(s.brokers) {
			return false
		}
	}
	return true
}

// failover starts two members and kills their coordinator.
func failover(ctx context.Context, t *trio, c *client, how commits, s settings, run int) (Run, error) {
	if err := t.revive(ctx, s); err != nil {
		return Run{}, err
	}
	g, err := openStage(ctx, t.Addrs(), c, how, s)
	if err != nil {
		return Run{}, err
	}
	defer g.close()
	victim, err := g.createApart()
	if err != nil {
		return Run{}, err
	}
	if err := g.start("a", "b"); err != nil {
		return Run{}, err
	}
	if err := g.ready(run); err != nil {
		return Run{}, err
	}
	if now, err := g.coordinator(); err != nil || now != victim {
		return Run{}, errors.Join(err, fmt.Errorf("the coordinator was broker %d and is %d", victim, now))
	}
	return g.killCoordinator(t, int(victim))
}

// killCoordinator kills a broker and returns the effect on the members.
func (s *stage) killCoordinator(t *trio, victim int) (Run, error) {
	seen := &Failover{}
	before := s.journal.counters()
	err := s.watch(func() error {
		t.kill(victim)
		killed := time.Now()
		err := s.commitsAgain()
		seen.Away = time.Since(killed)
		return err
	})
	if err != nil {
		return Run{}, err
	}
	after := s.journal.counters()
	r, err := s.finish()
	if err != nil {
		return Run{}, err
	}
	seen.Callbacks = after.callbacks - before.callbacks
	seen.Before = before.generation
	seen.After = after.generation
	failures := s.journal.counters().failures[len(before.failures):]
	seen.Failed, seen.Failures = len(failures), texts(failures)
	r.Coordinator = seen
	return r, nil
}

// createApart creates the topic on the two brokers that do not coordinate the
// group, and returns the coordinator's id.
func (s *stage) createApart() (coordinator int32, err error) {
	err = s.until("the group has a coordinator", func() bool {
		coordinator, err = s.coordinator()
		return err == nil
	})
	if err != nil {
		return 0, err
	}
	others := slices.DeleteFunc([]int32{0, 1, 2}, func(id int32) bool { return id == coordinator })
	replicas := make(map[int32][]int32, s.settings.Partitions)
	for p := range s.settings.Partitions {
		replicas[p] = []int32{others[p%2], others[(p+1)%2]}
	}
	return coordinator, s.create(replicas)
}

// coordinator returns the coordinator's broker id. The first lookup creates
// __consumer_offsets.
func (s *stage) coordinator() (int32, error) {
	if err := s.kafka.RefreshCoordinator(s.topic); err != nil {
		return 0, err
	}
	broker, err := s.kafka.Coordinator(s.topic)
	if err != nil {
		return 0, err
	}
	return broker.ID(), nil
}

// commitsAgain sleeps for a second, and then waits until the new coordinator
// has commits for all records delivered so far.
func (s *stage) commitsAgain() error {
	if err := s.sleep(time.Second); err != nil {
		return err
	}
	want := s.journal.positions()
	return s.until("commits reach a new coordinator", func() bool {
		got, err := s.committed()
		return err == nil && slices.Equal(want, lower(want, got))
	})
}

// lower returns the element-wise minimum.
func lower(a, b []int64) []int64 {
	list := slices.Clone(a)
	for i := range list {
		list[i] = min(list[i], b[i])
	}
	return list
}

// texts returns the first few distinct error messages.
func texts(errs []error) []string {
	const most = 10
	var list []string
	for _, err := range errs {
		if text := err.Error(); !slices.Contains(list, text) && len(list) < most {
			list = append(list, text)
		}
	}
	return list
}
