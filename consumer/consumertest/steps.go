package consumertest

import (
	"fmt"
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
