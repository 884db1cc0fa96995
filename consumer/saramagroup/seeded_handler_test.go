package saramagroup_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/IBM/sarama"
)

var (
	errSeededSetup   = errors.New("the handler's Setup failed")
	errSeededClaim   = errors.New("the handler's ConsumeClaim failed")
	errSeededCleanup = errors.New("the handler's Cleanup failed")
)

// A seededHandler plays one member's part in one round, and notes what it sees.
type seededHandler struct {
	seededRound
	run      *seededRun
	visitor  bool // the visitor's sessions depend on timing, and are not noted
	sessions atomic.Int32
	last     atomic.Bool // no further session follows
	stopping atomic.Bool // the first partition's claim returns at its next record
	closing  atomic.Bool // Close ends the claims and the session in either order

	reached map[string]int64 // the position of each running claim; guarded by run.mu
}

func (h *seededHandler) first() seededPartition { return h.run.partitionsOf(h.topics...)[0] }

func (h *seededHandler) Setup(s sarama.ConsumerGroupSession) error {
	if h.visitor {
		return nil
	}
	defer h.run.wake()
	h.run.note("calls", "Setup of member %d with %v", h.run.numberMember(s.MemberID()), s.Claims())
	session := h.sessions.Add(1)
	if session > 1 {
		return nil
	}
	p := h.first()
	middle := (p.start + h.run.cluster.end(p)) / 2
	if h.move == "MarkOffset" || h.move == "both" {
		s.MarkOffset(p.topic, p.id, middle, "marked in Setup")
	}
	if h.move == "ResetOffset" || h.move == "both" {
		s.ResetOffset(p.topic, p.id, middle, "reset in Setup")
	}
	if h.move == "negative" {
		s.ResetOffset(p.topic, p.id, sarama.OffsetOldest, "reset in Setup")
	}
	if h.end == seededSetupFailure {
		return errSeededSetup
	}
	return nil
}

func (h *seededHandler) Cleanup(s sarama.ConsumerGroupSession) error {
	if h.visitor {
		return nil
	}
	h.run.note("calls", "Cleanup with %v", s.Claims())
	if !h.closing.Load() && !h.fault.mayNotEndSession() {
		cause := context.Cause(s.Context())
		if h.end == seededEviction && errors.Is(cause, sarama.ErrIllegalGeneration) { // a commit has found out first
			cause = sarama.ErrUnknownMemberId
		}
		h.run.note("calls", "cause: %s", describeSeededError(cause))
	}
	if h.cleanupFails {
		return errSeededCleanup
	}
	return nil
}

func (h *seededHandler) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	if !h.reads() { // whether this claim begins depends on timing
		<-s.Context().Done()
		return nil
	}
	p := h.run.partitionsOf(c.Topic())[c.Partition()]
	subject := "claim " + p.name()
	if h.visitor {
		subject += " of the visitor"
	}
	initial, from := c.InitialOffset(), int64(0)
	moved := h.move != "" && p == h.first() && h.sessions.Load() == 1
	if !moved && h.run.mayStartEarlier(p) || h.run.mayStartAtLogStart(p, initial) {
		initial, from = sarama.OffsetNewest, h.run.cluster.end(p)
	}
	h.run.note(subject, "InitialOffset %d", initial)
	if p == h.first() && !h.visitor {
		h.run.note("size of Messages()", "%d", cap(c.Messages()))
	}
	if h.asksEnd {
		h.run.note(subject, "HighWaterMarkOffset %d", c.HighWaterMarkOffset())
	}
	h.run.cluster.write(p, h.writes)
	h.run.update(func() {
		h.reached[p.name()] = -1
		h.run.known[p] = true
	})
	defer h.run.update(func() { delete(h.reached, p.name()) })

	handled := 0
	for m := range h.receive(s, c) {
		if m.Offset < from {
			continue
		}
		if h.stopping.Load() && h.end == seededFailure {
			return errSeededClaim
		}
		if h.stopping.Load() {
			return nil
		}
		h.run.note(subject, "%s%s", describeSeededRecord(m), h.run.pauseRemark(p))
		if len(m.Headers) == 0 && p == h.first() && !h.visitor {
			h.run.note("unset Headers", "nil: %t", m.Headers == nil)
		}
		if h.marks == "each" || h.marks == "even" && m.Offset%2 == 0 || h.marks == "first" && p == h.first() {
			metadata := fmt.Sprint("after ", m.Offset)
			s.MarkMessage(m, metadata)
			if p.commit == seededBeyondEnd { // only ResetOffset lowers a commit
				s.ResetOffset(p.topic, p.id, m.Offset+1, metadata)
			}
		}
		handled++
		end := h.run.cluster.end(p)
		if m.Offset+1 == end {
			h.run.note(subject, "HighWaterMarkOffset %d", c.HighWaterMarkOffset())
		} else if handled != h.limit {
			continue
		}
		if h.commits {
			s.Commit()
		}
		h.run.update(func() { h.reached[p.name()] = end })
		if h.mayNotDrain(handled) {
			<-s.Context().Done()
			break
		}
	}
	if !h.closing.Load() {
		h.run.note(subject, "ends, and the session's context has: %v", s.Context().Err())
	}
	if h.returnsErr {
		return s.Context().Err()
	}
	return nil
}

// receive yields a claim's records, which it reads as the round's loop does.
func (h *seededHandler) receive(
	s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim,
) iter.Seq[*sarama.ConsumerMessage] {
	done := s.Context().Done()
	if h.loop == "range" {
		done = nil
	}
	return func(yield func(*sarama.ConsumerMessage) bool) {
		for {
			var batch []*sarama.ConsumerMessage
			select {
			case m, ok := <-c.Messages():
				if !ok && h.loop != "select without ok" {
					return
				}
				batch = append(batch, m)
			case <-done:
				return
			}
			for ready := h.loop == "batch"; ready; {
				select {
				case m := <-c.Messages():
					batch = append(batch, m)
					ready = m != nil
				default:
					ready = false
				}
			}
			for _, m := range batch {
				more := m != nil && yield(m)
				if !more {
					return
				}
			}
		}
	}
}

// claims reports whether exactly the partitions of the topics are claimed. The
// caller holds run.mu.
func (h *seededHandler) claims(topics ...string) bool {
	want := h.run.partitionsOf(topics...)
	missing := func(p seededPartition) bool { return h.reached[p.name()] == 0 }
	return len(h.reached) == len(want) && !slices.ContainsFunc(want, missing)
}

// awaitRecords waits until the handler claims exactly the partitions of the
// topics, and each claim has caught up or stalled.
func (h *seededHandler) awaitRecords(topics ...string) {
	behind := func(p seededPartition) bool { return h.reached[p.name()] != h.run.cluster.end(p) }
	h.run.await(fmt.Sprint("the records of ", topics), func() bool {
		return h.claims(topics...) && !slices.ContainsFunc(h.run.partitionsOf(topics...), behind)
	})
}
