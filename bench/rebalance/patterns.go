package main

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
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/consumer"
)

// patternName is the scenario in which a new topic matches a subscribed
// pattern.
const patternName = "pattern"

const (
	patternMembers = 3
	patternRuns    = 5
	patternTakes   = 6 * time.Second // estimated time per run, excluding the wait for a metadata refresh
	// patternInterval is assignkit's default metadata refresh interval.
	patternInterval = 10 * time.Second
)

// A follower is a client with a pattern subscription and a way to discover new
// topics.
type follower struct {
	name  string
	waits time.Duration // interval of automatic metadata refreshes, if the client relies on them
	asks  int           // number of members that request a metadata refresh explicitly
	start func(f *following, pattern string) (followed, error)
}

// followed holds the functions that refresh a member's metadata and stop it.
type followed struct {
	look func(ctx context.Context) error
	stop func() error
}

var followers = []follower{
	{ours + ", asked in all members", 0, patternMembers, followAssignkit},
	{ours + ", asked in one member", 0, 1, followAssignkit},
	{ours + ", by interval", patternInterval, 0, followAssignkit},
	{"franz-go, asked in all members", 0, patternMembers, followFranz},
}

// A Pattern holds the times that one client took to discover new topics.
type Pattern struct {
	Client string `json:"client"`
	// Times holds, for each run, the milliseconds until every new partition has
	// delivered a record.
	Times   []float64 `json:"times"`
	Problem string    `json:"problem,omitempty"`
}

// A following is a group whose members subscribe to a topic pattern.
type following struct {
	brokers   []string
	group     string
	heartbeat time.Duration // the heartbeat interval; 0 selects the client's default

	mu   sync.Mutex
	read map[string]time.Time // the time of the first delivered record, by topic and partition
	bad  error
}

func (f *following) deliver(topic string, partition int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if at := fmt.Sprintf("%s-%d", topic, partition); f.read[at].IsZero() {
		f.read[at] = time.Now()
	}
}

func (f *following) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.bad = errors.Join(f.bad, err)
}

// await waits until every partition of a topic has delivered a record, and
// returns the time at which the last one did.
func (f *following) await(ctx context.Context, topic string, within time.Duration) (last time.Time, err error) {
	for deadline := time.Now().Add(within); ; {
		f.mu.Lock()
		missing := 0
		for p := range patternMembers {
			if at := f.read[fmt.Sprintf("%s-%d", topic, p)]; at.IsZero() {
				missing++
			} else if at.After(last) {
				last = at
			}
		}
		err := f.bad
		f.mu.Unlock()
		switch {
		case err != nil, missing == 0:
			return last, err
		case time.Now().After(deadline):
			return last, fmt.Errorf("%d partitions of topic %s are not read within %v", missing, topic, within)
		}
		select {
		case <-ctx.Done():
			return last, ctx.Err()
		case <-time.After(time.Millisecond):
		}
	}
}

func followAssignkit(f *following, pattern string) (followed, error) {
	c, err := consumer.New(consumer.Config{
		Brokers: f.brokers, Group: f.group, Pattern: consumer.Pattern{Match: []string{pattern}}, HeartbeatInterval: f.heartbeat, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return followed{}, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
			f.deliver(m.Topic, m.Partition)
			return nil
		}); err != nil {
			f.fail(err)
		}
	}()
	return followed{c.RefreshTopics, func() error {
		err := c.Close()
		<-done
		return err
	}}, nil
}

func followFranz(f *following, pattern string) (followed, error) {
	opts := []kgo.Opt{
		kgo.SeedBrokers(f.brokers...), kgo.ConsumerGroup(f.group), kgo.ConsumeRegex(), kgo.ConsumeTopics("^" + pattern + "$"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Balancers(kgo.CooperativeStickyBalancer()),
	}
	if f.heartbeat > 0 {
		opts = append(opts, kgo.HeartbeatInterval(f.heartbeat))
	}
	c, err := kgo.NewClient(opts...)
	if err != nil {
		return followed{}, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			fetches := c.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			fetches.EachRecord(func(r *kgo.Record) { f.deliver(r.Topic, r.Partition) })
		}
	}()
	return followed{func(context.Context) error { c.ForceMetadataRefresh(); return nil }, func() error {
		c.Close()
		<-done
		return nil
	}}, nil
}

// patterns measures how fast each selected client discovers a new topic.
func (m *runner) patterns(ctx context.Context, brokers []string, runs int) error {
	for i, w := range m.followers() {
		p := Pattern{Client: w.name}
		err := w.follow(ctx, brokers, fmt.Sprintf("pattern-%d-%d", time.Now().Unix(), i), m.options.settings, runs, func(ms float64) {
			p.Times = append(p.Times, ms)
			m.say("%s: %s, run %d: %.0f ms", patternName, w.name, len(p.Times), ms)
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			p.Problem = err.Error()
			m.say("%s: %s: %v", patternName, w.name, err)
		}
		m.report.Patterns = append(m.report.Patterns, p)
	}
	return nil
}

// followers returns the clients with pattern subscriptions that the -client
// flag selects.
func (m *runner) followers() []follower {
	return slices.DeleteFunc(slices.Clone(followers), func(w follower) bool {
		return !m.options.client.MatchString(w.name)
	})
}

// follow starts a group, creates a matching topic in each run, and reports how
// long the group takes to read it.
func (w *follower) follow(ctx context.Context, brokers []string, prefix string, s settings, runs int, tell func(ms float64)) (err error) {
	client, err := sarama.NewClient(brokers, saramaConfig())
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // no request is in flight
	admin, err := sarama.NewClusterAdminFromClient(client)
	if err != nil {
		return err
	}
	f := &following{brokers: brokers, group: prefix, heartbeat: s.Heartbeat, read: map[string]time.Time{}}
	if err := f.create(admin, prefix+"-first"); err != nil {
		return err
	}
	var members []followed
	defer func() {
		for _, member := range members {
			err = errors.Join(err, member.stop())
		}
	}()
	for range patternMembers {
		member, err := w.start(f, prefix+"-.*")
		if err != nil {
			return err
		}
		members = append(members, member)
	}
	if _, err := f.await(ctx, prefix+"-first", s.Patience); err != nil {
		return err
	}
	for run := range runs {
		// Wait for all members to join. Vary the wait, so that each run starts
		// at a different point in the heartbeat and metadata refresh intervals.
		pause := 2*s.heartbeat() + time.Duration(run)*(s.heartbeat()+w.waits)/time.Duration(runs)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
		topic := fmt.Sprintf("%s-%d", prefix, run)
		if err := f.create(admin, topic); err != nil {
			return err
		}
		began := time.Now()
		for _, member := range members[:w.asks] {
			if err := member.look(ctx); err != nil {
				return err
			}
		}
		last, err := f.await(ctx, topic, s.Patience+w.waits)
		if err != nil {
			return err
		}
		tell(max(0, ms(last.Sub(began)))) // the topic may be found before the refresh
	}
	return nil
}

// create makes a topic that has a record in each partition.
func (f *following) create(admin sarama.ClusterAdmin, topic string) error {
	if err := admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: patternMembers, ReplicationFactor: 1}, false); err != nil {
		return fmt.Errorf("creating topic %s: %w", topic, err)
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(f.brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(100))
	if err != nil {
		return err
	}
	defer producer.Close()
	for p := range int32(patternMembers) {
		if err := producer.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Partition: p, Value: []byte("new")}).FirstErr(); err != nil {
			return fmt.Errorf("producing to topic %s: %w", topic, err)
		}
	}
	return nil
}

func (r *Report) patternTable() table {
	t := table{
		title: fmt.Sprintf("A new topic comes to match the pattern that %d members read by", patternMembers),
		note: fmt.Sprintf("From the request, or from when the topic was there, to the first record of the last of its %d partitions; heartbeats each %v. Where one member is "+
			"asked, the others hear of the rebalance by their heartbeats. Ours looks each %v by itself; Java's (metadata.max.age.ms) and franz-go's (MetadataMaxAge) "+
			"look each 5 minutes by default, and Sarama's group has no patterns.", patternMembers, r.Settings.heartbeat(), patternInterval),
		head: []string{"client", "runs", "read after, ms"},
	}
	for _, p := range r.Patterns {
		t.add([]string{p.Client, strconv.Itoa(len(p.Times)), spread(p.Times)}, p.Client, p.Problem)
	}
	return t
}
