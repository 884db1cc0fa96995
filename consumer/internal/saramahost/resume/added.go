package resume

import (
	"errors"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// Growth holds the topics and partitions that a member has seen appear. The
// zero value is ready to use. It is safe for concurrent use.
type Growth struct {
	mu     sync.Mutex
	topics map[string]*size
}

// A size says from which number on a topic's partitions have appeared.
type size struct {
	first int32 // for a program that resumes: the first known partition count
	fresh int32 // for any other program, which must not get old records
	read  bool  // the handler has had records of the topic
}

func (g *Growth) setLocked(topic string, partitions int32) {
	if g.topics == nil {
		g.topics = map[string]*size{}
	}
	g.topics[topic] = &size{first: partitions, fresh: partitions}
}

// NoteMissing takes the error of a metadata refresh for the subscribed topics,
// and notes those that do not exist.
func (g *Growth) NoteMissing(client sarama.Client, topics []string, err error) {
	// The client's cache lacks a denied topic too, which may have old records.
	if !errors.Is(err, sarama.ErrUnknownTopicOrPartition) || errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
		return
	}
	known, err := client.Topics()

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, topic := range topics {
		if err == nil && !slices.Contains(known, topic) {
			g.setLocked(topic, 0)
		}
	}
}

// NoteSession notes a subscribed topic's partition count, and the partitions
// that a new session claims of it.
func (g *Growth) NoteSession(topic string, partitions int32, claimed []int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.topics[topic] == nil {
		g.setLocked(topic, partitions)
	}

	// A session can end before its first record, so the partitions stay fresh
	// while the member has one. Once other members have them all, their
	// records may be old by the time that this member gets one.
	s := g.topics[topic]
	if s.read || !slices.ContainsFunc(claimed, func(partition int32) bool { return partition >= s.fresh }) {
		s.fresh = partitions
	}
}

// NoteRecords notes that the handler has had records of a topic.
func (g *Growth) NoteRecords(topic string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.topics[topic]; s != nil {
		s.read = true
	}
}

// Appeared reports whether the member saw a partition appear.
func (g *Growth) Appeared(p strategy.TopicPartition, e *Evidence) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.topics[p.Topic]
	return s != nil && (p.Partition >= s.fresh || p.Partition >= s.first && e.Resumes(p.Topic))
}

// Predates reports whether a commit that the member has found may count as
// older than its session. In a group's first generation, other members store
// their start offsets at that very time, which would make the member's
// partitions look added.
func Predates(generation int32, owned bool) bool { return owned || generation != 1 }
