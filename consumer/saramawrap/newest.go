package saramawrap

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// A resumingSession is the handler's session under sarama.OffsetNewest. Sarama
// starts a partition without a commit at the log's end in every session, and so
// skips the records that an earlier session has not finished. Once the program
// shows a [sign], a resumingSession stores where its claims have begun.
type resumingSession struct {
	sarama.ConsumerGroupSession                             // takes the handler's calls
	own                         sarama.ConsumerGroupSession // Sarama's, which takes the starts
	group                       *group
	config                      *sarama.Config
	claims                      map[strategy.TopicPartition]*claimStart // the map does not change
	setUp                       atomic.Bool                             // the handler's Setup has returned

	// storing keeps the handler's commits from falling between the fetch and
	// the write of a start. It is taken before mu.
	storing sync.RWMutex
	mu      sync.Mutex
	handed  bool // Sarama has got a start to commit
}

// A claimStart is where a partition's claim has begun.
type claimStart struct {
	firstMark sync.Once

	// The session's mu guards these fields.
	moves   clamp                     // before the claims opened
	claim   sarama.ConsumerGroupClaim // nil unless it has begun at the log's end
	offset  int64                     // of that end
	pending bool                      // the offset may still have to be stored
	halted  bool                      // ConsumeClaim has returned, or waits in its first mark
}

// hasRecords reports whether the handler may have got a record. The start must
// be pending.
func (c *claimStart) hasRecords() bool { return c.claim.HighWaterMarkOffset() > c.offset }

// newResumingSession wraps the handler's session. own is the one from Sarama.
func newResumingSession(g *group, session, own sarama.ConsumerGroupSession) *resumingSession {
	s := &resumingSession{
		ConsumerGroupSession: session, own: own, group: g, config: g.brokers.client.Config(),
		claims: map[strategy.TopicPartition]*claimStart{},
	}
	g.lookups.clear()

	unmoved := clamp{low: -1, high: math.MaxInt64}
	for topic, partitions := range own.Claims() {
		for _, partition := range partitions {
			s.claims[strategy.TopicPartition{Topic: topic, Partition: partition}] = &claimStart{moves: unmoved}
		}
	}
	return s
}

func (s *resumingSession) autoCommits() bool { return s.config.Consumer.Offsets.AutoCommit.Enable }

// rewindAdded starts the partitions that have appeared since an earlier session
// at their beginning. A mark moves only forward, so their commits stay.
func (s *resumingSession) rewindAdded() {
	rewound := false
	for topic, claimed := range s.own.Claims() {
		all, err := s.group.brokers.client.Partitions(topic)
		if err != nil {
			continue // the topic's claims report it
		}

		first := s.group.evidence.firstAdded(topic, len(all))
		for _, partition := range claimed {
			if partition >= first && s.group.evidence.signOf(topic) != noSign {
				s.own.MarkOffset(topic, partition, 0, "")
				s.noteMove(strategy.TopicPartition{Topic: topic, Partition: partition}, clamp.mark, 0)
				rewound = true
			}
		}
	}

	// A later commit of the mark could undo that of a transaction.
	if rewound && s.autoCommits() {
		commitWithin(s.own, s.patience())
	}
}

// patience limits each wait for the coordinator.
func (s *resumingSession) patience() time.Duration {
	return s.config.Consumer.Group.Session.Timeout / 2
}

// consume calls the handler. If that fails, consume stores the starts before
// Sarama reports the error, on which the program may exit.
func (s *resumingSession) consume(handler sarama.ConsumerGroupHandler, claim sarama.ConsumerGroupClaim) error {
	p := strategy.TopicPartition{Topic: claim.Topic(), Partition: claim.Partition()}
	s.noteStart(p, claim)

	failed := true // stays true in a panic
	defer func() {
		s.setHalted(p, true)
		if failed {
			s.group.evidence.note(p.Topic, resumes)
			s.storeAndCommit()
		}
	}()

	err := handler.ConsumeClaim(s, claim)
	failed = err != nil && !echoesEnd(s.Context(), err)
	return err
}

// echoesEnd reports whether an error only says that ctx has ended.
func echoesEnd(ctx context.Context, err error) bool {
	return ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)))
}

func (s *resumingSession) noteStart(p strategy.TopicPartition, claim sarama.ConsumerGroupClaim) {
	if claim.InitialOffset() != sarama.OffsetNewest {
		s.group.evidence.note(p.Topic, resumes)
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	start := s.claims[p]
	start.claim = claim
	start.offset = s.group.lookups.of(p).end
	start.pending = true
	if s.autoCommits() && s.group.evidence.signOf(p.Topic) == marks {
		s.handLocked(p)
	}
}

func (s *resumingSession) setHalted(p strategy.TopicPartition, halted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims[p].halted = halted
}

// handLocked has Sarama commit a pending start. It cannot replace a later mark.
func (s *resumingSession) handLocked(p strategy.TopicPartition) {
	start := s.claims[p]
	if !start.pending {
		return
	}
	s.own.MarkOffset(p.Topic, p.Partition, start.offset, "")
	start.pending = false
	s.handed = true
}

func (s *resumingSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

func (s *resumingSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	p := strategy.TopicPartition{Topic: topic, Partition: partition}
	if start := s.claims[p]; start != nil {
		start.firstMark.Do(func() { s.beforeFirstMark(p, offset, metadata) })
	}
	s.noteMove(p, clamp.mark, offset)
	s.ConsumerGroupSession.MarkOffset(topic, partition, offset, metadata)
}

func (s *resumingSession) beforeFirstMark(p strategy.TopicPartition, offset int64, metadata string) {
	s.mu.Lock()
	start := s.claims[p]
	wasHalted := start.halted
	if start.claim != nil && offset >= start.offset {
		// The claim may have begun at the end because its commit is beyond the
		// log. Sarama would ignore all marks below that commit.
		s.ConsumerGroupSession.ResetOffset(p.Topic, p.Partition, offset, metadata)
	}

	// From the topic's first mark on, noteStart hands the starts over itself.
	first := s.group.evidence.signOf(p.Topic) != marks
	s.group.evidence.note(p.Topic, marks)
	if first && s.autoCommits() {
		for other, begun := range s.claims {
			if other.Topic == p.Topic && begun.pending && (other == p || !begun.hasRecords()) {
				s.handLocked(other)
			}
		}
	}
	s.mu.Unlock()

	// A transaction may have committed the other partitions, so store checks
	// them. Without automatic commits, the handler's first one may be far off.
	if first || !s.autoCommits() {
		s.setHalted(p, true)
		s.store(func(topic string) bool { return topic == p.Topic })
		s.setHalted(p, wasHalted)
	}
}

// ResetOffset drops a start that the handler goes back from.
func (s *resumingSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	p := strategy.TopicPartition{Topic: topic, Partition: partition}
	s.noteMove(p, clamp.reset, offset)

	s.mu.Lock()
	start := s.claims[p]
	if start != nil && offset < start.offset {
		start.pending = false
	}
	s.mu.Unlock()

	s.ConsumerGroupSession.ResetOffset(topic, partition, offset, metadata)
}

func (s *resumingSession) Commit() {
	s.storing.RLock()
	defer s.storing.RUnlock()
	s.ConsumerGroupSession.Commit()
}
