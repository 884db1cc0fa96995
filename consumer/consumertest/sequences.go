package consumertest

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A step is one callback of a sequence.
type step struct {
	kind   kind
	parts  []strategy.TopicPartition // sorted, not empty
	ends   ending
	refuse bool // the callback's commits fail
	reason callbacks.LossReason

	cause      error                     // why the context is cancelled; may be nil
	unprepared []strategy.TopicPartition // partitions that are assigned without an earlier OnPrepare
}

type kind uint8

const (
	assign kind = iota
	revoke
	lose
	prepare
	discard
)

func (k kind) String() string {
	return [...]string{"OnAssign", "OnRevoke", "OnLost", "OnPrepare", "OnDiscard"}[k]
}

// An ending says whether and when a callback's context ends.
type ending uint8

const (
	lives       ending = iota // the context ends only at the normal timeout
	endedBefore               // the context ends before the call
	endsInCall                // the context is cancelled during the call, unless the call returns first
	timesOut                  // the deadline passes during the call
)

// String formats a step for fault messages, such as "OnRevoke orders-0 (its
// context ends during the call)".
func (s *step) String() string {
	var b strings.Builder
	b.WriteString(s.kind.String())
	for _, p := range s.parts {
		b.WriteString(" " + name(p))
	}
	if s.kind == lose {
		fmt.Fprintf(&b, " (%s)", s.reason)
	}
	switch s.ends {
	case lives:
	case endedBefore:
		b.WriteString(" (its context has ended)")
	case endsInCall:
		b.WriteString(" (its context ends during the call)")
	case timesOut:
		b.WriteString(" (its deadline passes during the call)")
	}
	if s.cause != nil {
		fmt.Fprintf(&b, " (%v)", s.cause)
	}
	if len(s.unprepared) > 0 {
		fmt.Fprintf(&b, " (no OnPrepare for %s)", names(s.unprepared))
	}
	if s.refuse {
		b.WriteString(" (commits are rejected)")
	}
	return b.String()
}

// name formats a partition for messages.
func name(p strategy.TopicPartition) string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

func names(parts []strategy.TopicPartition) string {
	if len(parts) == 0 {
		return "nothing"
	}
	list := make([]string, len(parts))
	for i, p := range parts {
		list[i] = name(p)
	}
	return strings.Join(list, " ")
}

// without returns the partitions of list that are not in others.
func without(list, others []strategy.TopicPartition) []strategy.TopicPartition {
	return slices.DeleteFunc(slices.Clone(list), func(p strategy.TopicPartition) bool { return slices.Contains(others, p) })
}

const (
	depth       = 4  // all fault-free sequences up to this length are tried
	oddDepth    = 3  // maximum length of sequences with a cancelled context or rejected commit
	longHistory = 24 // length of a random sequence
	drawn       = 64 // number of random sequences
)

// sequences yields the callback sequences to test. It starts with all short
// sequences over two partitions, first without and then with injected faults.
// Longer random sequences follow. Every sequence ends by assigning all
// partitions and shutting down.
func sequences(topics []string, seed uint64) iter.Seq[[]step] {
	return func(yield func([]step) bool) {
		two := universe(topics[:1], 2)
		for s := range upTo(depth, two) {
			if !yield(finished(s, two)) {
				return
			}
		}
		for s := range upTo(oddDepth, two) {
			for odd := range oddities(s) {
				if !yield(finished(odd, two)) {
					return
				}
			}
		}
		rng := rand.New(rand.NewPCG(seed, 1))
		many := universe(topics, 3)
		for range drawn {
			if !yield(finished(draw(rng, many), many)) {
				return
			}
		}
	}
}

// universe returns a sorted list of all topics' partitions. The each parameter
// is the number of partitions per topic.
func universe(topics []string, each int32) (list []strategy.TopicPartition) {
	for _, topic := range slices.Sorted(slices.Values(topics)) {
		for p := range each {
			list = append(list, strategy.TopicPartition{Topic: topic, Partition: p})
		}
	}
	return list
}

// owned returns the partitions that a member owns after the steps, sorted.
func owned(steps []step) (list []strategy.TopicPartition) {
	for _, s := range steps {
		if s.kind == assign {
			list = append(list, s.parts...)
		} else {
			list = without(list, s.parts)
		}
	}
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	return list
}

// upTo yields all fault-free sequences of up to n steps, shortest first.
func upTo(n int, all []strategy.TopicPartition) iter.Seq[[]step] {
	return func(yield func([]step) bool) {
		for k := 1; k <= n; k++ {
			for s := range exactly(k, all) {
				if !yield(s) {
					return
				}
			}
		}
	}
}

// exactly yields all fault-free sequences of n steps. It omits sequences that
// start with only the second partition, because they mirror the sequences that
// start with only the first.
func exactly(n int, all []strategy.TopicPartition) iter.Seq[[]step] {
	return func(yield func([]step) bool) {
		var extend func(steps []step) bool
		extend = func(steps []step) bool {
			if len(steps) == n {
				return yield(slices.Clone(steps))
			}
			has := owned(steps)
			for i := range choices(has, all) {
				s := choice(i, has, all)
				if len(steps) == 0 && s.parts[0] != all[0] {
					continue
				}
				if !extend(append(steps, s)) {
					return false
				}
			}
			return true
		}
		extend(nil)
	}
}

// choices counts a member's possible next steps. The has parameter lists the
// member's partitions. A step assigns a subset of the unowned partitions, or
// revokes or loses a subset of the owned partitions.
func choices(has, all []strategy.TopicPartition) int {
	return subsets(without(all, has)) + 2*subsets(has)
}

// choice returns the i-th possible next step; see [choices].
func choice(i int, has, all []strategy.TopicPartition) step {
	others := without(all, has)
	if i < subsets(others) {
		return step{kind: assign, parts: subset(others, i)}
	}
	i -= subsets(others)
	parts := subset(has, i/2)
	if i%2 == 0 {
		return step{kind: revoke, parts: parts}
	}
	return step{kind: lose, parts: parts, reason: reason(parts, has)}
}

// reason picks a loss reason, which depends on whether the member loses all of
// its partitions or only some.
func reason(parts, has []strategy.TopicPartition) callbacks.LossReason {
	if len(parts) < len(has) {
		return callbacks.LossUndrained
	}
	return callbacks.LossExpired
}

// subsets returns the number of subsets of list that are not empty.
func subsets(list []strategy.TopicPartition) int { return 1<<len(list) - 1 }

// subset returns the i-th of the subsets that are not empty.
func subset(list []strategy.TopicPartition, i int) (set []strategy.TopicPartition) {
	for bit, p := range list {
		if (i+1)&(1<<bit) != 0 {
			set = append(set, p)
		}
	}
	return set
}

// oddities yields variants of a callback sequence. In each variant, one step
// has its context ended or its commits rejected.
func oddities(steps []step) iter.Seq[[]step] {
	return func(yield func([]step) bool) {
		for i, s := range steps {
			for _, odd := range odd(s) {
				list := slices.Clone(steps)
				if !yield(slices.Replace(list, i, i+1, after(odd, owned(steps[:i]))...)) {
					return
				}
			}
		}
	}
}

func odd(s step) []step {
	before := s
	meanwhile := s
	refused := s
	before.ends = endedBefore
	meanwhile.ends = endsInCall
	refused.refuse = true
	if s.kind == revoke {
		return []step{before, meanwhile, refused}
	}
	return []step{before, meanwhile}
}

// after returns step s and any steps that must follow it. A cancelled OnAssign
// is followed by OnLost. The partitions are then reassigned so the sequence can
// continue.
func after(s step, has []strategy.TopicPartition) []step {
	if s.kind != assign || s.ends == lives {
		return []step{s}
	}
	return []step{s, {kind: lose, parts: s.parts, reason: reason(s.parts, append(slices.Clone(s.parts), has...))}, {kind: assign, parts: s.parts}}
}

// draw returns a random sequence of callbacks.
func draw(rng *rand.Rand, all []strategy.TopicPartition) (steps []step) {
	for len(steps) < longHistory {
		has := owned(steps)
		s := choice(rng.IntN(choices(has, all)), has, all)
		if list := odd(s); rng.IntN(5) == 0 {
			s = list[rng.IntN(len(list))]
		}
		steps = append(steps, after(s, has)...)
	}
	return steps
}

// finished appends steps that assign all partitions and revoke them at
// shutdown.
func finished(steps []step, all []strategy.TopicPartition) []step {
	if missing := without(all, owned(steps)); len(missing) > 0 {
		steps = append(steps, step{kind: assign, parts: missing})
	}
	return append(steps, step{kind: revoke, parts: all})
}
