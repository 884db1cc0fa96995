// Package topics keeps topic metadata current, and notices topics that are
// created, grow, are deleted or are recreated.
//
// A [Cache] requests metadata from the brokers, and a watcher applies the
// responses to the cache. [Watcher] serves a group member: it supports
// subscription changes, and waits for topics that ACLs deny. [Static] serves a
// reader with a fixed list of topics.
//
// In a large group, the leader watches the topics. Kafka cannot list topics
// without their partitions, so each member's refresh would cost as much as the
// whole cluster. The leader sends a digest of its subscription and metadata
// with each assignment. A member relies on it only while its own digest is
// equal, so a mixed group falls back to each watching alone.
//
// Members refresh metadata before they rejoin. Members with a topic pattern
// discover a new topic one after another, which would cause a rebalance for
// each of them. So a member that learns of a rebalance first refreshes its
// metadata, for up to 0.5 s.
package topics

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// ErrUnauthorized is reported for a topic that the user may not read or see.
var ErrUnauthorized = errors.New("not authorised for the topic; the user needs the READ and DESCRIBE ACLs on it")

// An ID distinguishes a topic from earlier topics of the same name. It is zero
// with brokers before Kafka 2.8.
type ID = [16]byte

// A Topic is the metadata of an existing topic.
type Topic struct {
	strategy.Topic
	ID       ID
	internal bool
	leaders  []int32 // node ids by partition; -1 where there is no leader
}

// replaces reports whether the topic has been deleted and recreated since the
// given earlier metadata.
func (t *Topic) replaces(was *Topic) bool { return was.ID != (ID{}) && was.ID != t.ID }

// A Cache holds the latest metadata. It is safe for concurrent use.
type Cache struct {
	client   *client
	soon     wait.Signal // asks the watcher for a refresh
	failures loglimit.Limit

	mu      sync.Mutex // guards the cache and its watcher's state
	known   map[string]Topic
	missing map[string]bool    // topics that were requested by name and reported as missing
	absent  map[string]absence // topics that recent responses lacked
	nodes   map[int32]string   // broker addresses
}

// NewCache returns an empty cache, without opening a connection. Until the
// first broker responds, the cache calls connectFailed before each retry.
func NewCache(conf *sarama.Config, brokers *conn.Directory, connectFailed func(error)) *Cache {
	return &Cache{
		client: newClient(conf, brokers, connectFailed), soon: wait.NewSignal(),
		known: map[string]Topic{}, missing: map[string]bool{}, absent: map[string]absence{},
	}
}

// ID returns a topic's id, or zero if it is unknown.
func (c *Cache) ID(name string) ID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known[name].ID
}

// Known returns those of the named topics that the cache has.
func (c *Cache) Known(names []string) (list []strategy.Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		if topic, ok := c.known[name]; ok {
			list = append(list, topic.Topic)
		}
	}
	return list
}

// Exists reports whether the cache has a partition.
func (c *Cache) Exists(p strategy.TopicPartition) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return p.Partition < c.known[p.Topic].Partitions
}

// A Broker identifies a broker that leads partitions.
type Broker struct {
	Node int32
	Addr string
}

// ByLeader groups partitions by their leader. The second result lists the
// partitions that are unknown or have no leader.
func (c *Cache) ByLeader(
	parts []strategy.TopicPartition,
) (led map[Broker][]strategy.TopicPartition, leaderless []strategy.TopicPartition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	led = map[Broker][]strategy.TopicPartition{}
	for _, p := range parts {
		leaders := c.known[p.Topic].leaders
		if int(p.Partition) >= len(leaders) || c.nodes[leaders[p.Partition]] == "" {
			leaderless = append(leaderless, p)
			continue
		}
		b := Broker{leaders[p.Partition], c.nodes[leaders[p.Partition]]}
		led[b] = append(led[b], p)
	}
	return led, leaderless
}

// RefreshSoon asks the watcher for a refresh, and does not wait for it.
func (c *Cache) RefreshSoon() { c.soon.Notify() }

// RefreshElsewhere is like RefreshSoon, but asks another broker, because the
// current broker's metadata may be stale.
func (c *Cache) RefreshElsewhere() {
	c.client.rotate()
	c.RefreshSoon()
}

// Close closes the cache's connection.
func (c *Cache) Close() { c.client.cache.Close() }

// Responses returns the latest raw metadata responses. They have not been
// checked against other brokers, so they may be stale.
func (c *Cache) Responses() *metadata.Cache { return c.client.cache }

// expectedLocked returns the topics that should exist: the cached topics, and
// an empty Topic for each name that was not reported as missing yet.
func (c *Cache) expectedLocked(named []string) map[string]Topic {
	expected := make(map[string]Topic, len(c.known))
	for _, name := range named {
		if !c.missing[name] {
			expected[name] = Topic{}
		}
	}
	maps.Copy(expected, c.known)
	return expected
}

// keepIDLocked copies the cached topic id into t if t has no id. Brokers older
// than Kafka 2.8 omit the id, so some responses lack it during an upgrade.
func (c *Cache) keepIDLocked(t *Topic) {
	if t.ID == (ID{}) {
		t.ID = c.known[t.Name].ID
	}
}

// An absence counts the consecutive responses that lacked a topic.
type absence struct {
	count int
	since time.Time
}

// unconfirmedGrace is how long a topic must stay missing to count as deleted,
// if no second broker confirms the deletion. The delay is needed because a
// restarted broker at first reports no topics.
//
// TopicInterval applies instead if it is shorter. An idle member renews the
// topic's offsets until a fetch finds it deleted or recreated. Before Kafka
// 2.8, renewals can reach a topic that is back before the member has confirmed
// the deletion.
const unconfirmedGrace = 5 * time.Second

// noteAbsentLocked records that s lacks a topic, and reports whether the topic
// now counts as deleted.
func (c *Cache) noteAbsentLocked(name string, s *snapshot, interval time.Duration) (deleted bool) {
	a := c.absent[name]
	a.count++
	if a.count == 1 {
		a.since = time.Now()
	}
	c.absent[name] = a
	return a.count >= 2 && (!s.unconfirmed || time.Since(a.since) >= min(unconfirmedGrace, interval))
}

func missingError(name string) error { return fmt.Errorf("consumer: topic %s does not exist", name) }

func unavailableError(name string, err error) error {
	return fmt.Errorf("consumer: topic %s cannot be read: %w", name, err)
}

// sortedSet returns a sorted copy of names without repeats.
func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// A Baseline records a topic as it was when the member subscribed to it. It is
// never changed: a topic that is recreated or subscribed to again gets a new
// one.
type Baseline struct {
	// FirstAdded is the first partition that the member saw appear. It is 0 if
	// the member saw the topic appear.
	FirstAdded int32

	id ID
}

// notCreated is the baseline of all missing topics.
var notCreated = &Baseline{}

func baselineOf(topic Topic) *Baseline { return &Baseline{FirstAdded: topic.Partitions, id: topic.ID} }

// Baseline returns a topic's metadata and its baseline. The baseline is nil if
// the member is not subscribed to the topic, or knows nothing of it yet.
func (w *Watcher) Baseline(name string) (Topic, *Baseline) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.missing[name] {
		return Topic{}, notCreated
	}
	return w.known[name], w.baselines[name]
}

// noteCreatedLocked records that the member saw a topic appear. A topic that
// returns with the same id was never deleted, and keeps its baseline.
func (w *Watcher) noteCreatedLocked(topic Topic) {
	b := w.baselines[topic.Name]
	if b == nil || b.id == (ID{}) || b.id != topic.ID {
		w.baselines[topic.Name] = &Baseline{id: topic.ID}
	}
}
