package consumertest

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A rule is a requirement on callbacks. calls.go checks how calls end, host.go
// checks commits, and judge.go checks state.
type rule struct {
	name        string
	explanation string
}

// The rules' names, in the order in which faults are reported.
const (
	rulePanics    = "panics"
	ruleReturns   = "returns"
	ruleContext   = "context"
	ruleErrors    = "errors"
	ruleGone      = "gone"
	ruleStays     = "stays"
	ruleOutside   = "outside"
	ruleLost      = "lost"
	ruleCommits   = "commits"
	ruleState     = "state"
	ruleArguments = "arguments"
)

var rules = []rule{{
	rulePanics, "Callbacks and handlers must return normally. A panic or runtime.Goexit counts as a failure, " +
		"and runtime.Goexit in a handler ends Run.",
}, {
	ruleReturns, "A callback must return before its deadline, " +
		"and must not wait for anything that depends on its return. A late callback blocks the group and " +
		"gets the member removed.",
}, {
	ruleContext, "A callback must return promptly when its context ends, because the next callback is waiting for it.",
}, {
	ruleErrors, "Callbacks and handlers must succeed under normal conditions. No records are " +
		"delivered after OnAssign fails.",
}, {
	ruleGone, "OnRevoke, OnLost and OnDiscard must drop the partition's state. Another member takes over, " +
		"so the state would be stale if the partition returned.",
}, {
	ruleStays, "A callback must not drop the state of other partitions. Added and Removed list only the changes, " +
		"and Current is the full assignment.",
}, {
	ruleOutside, "The application must not keep state, set a start offset or commit for a partition " +
		"that the member does not own. Only a prepared partition may have state already.",
}, {
	ruleLost, "OnLost must not commit, or fail because a commit was rejected. Another member may " +
		"already own the partition.",
}, {
	ruleCommits, "Commit the offset of the next record to handle. A higher offset loses records, " +
		"and one below the group's committed offset repeats them.",
}, {
	ruleState, "A partition's saved state must match the offset at which it resumes. Save state " +
		"exactly up to the committed offset, or save the offset with the state and start there in OnAssign.",
}, {
	ruleArguments, "Slices and maps in a callback's argument may be kept but must not be modified.",
}}

// clone returns a deep copy of a callback's arguments.
func (g handed) clone() handed {
	g.Current = partitionlist.Clone(g.Current)
	g.Partitions = partitionlist.Clone(g.Partitions)
	switch offsets := g.Offsets.(type) {
	case map[strategy.TopicPartition]callbacks.Offset:
		g.Offsets = maps.Clone(offsets)
	case map[strategy.TopicPartition]int64:
		g.Offsets = maps.Clone(offsets)
	}
	return g
}

// judge checks a callback's result and its commits.
func (h *history) judge(s *step, err error) {
	var panicked *panicError
	refused := errors.Is(err, callbacks.ErrNotOwned) || errors.Is(err, callbacks.ErrEnded)
	switch {
	case err == nil, errors.Is(err, errHung), errors.Is(err, errReported):
	case errors.As(err, &panicked):
		h.fault(rulePanics, "%s %v", s.kind, err)
	case s.kind == lose && refused:
		h.fault(ruleLost, "OnLost failed because a commit was rejected: %v", err)
	case refused:
		h.fault(ruleOutside, "%s used partitions that the member does not own: %v", s.kind, err)
	case s.ends != lives, s.refuse, h.mayFail:
	default:
		h.fault(ruleErrors, "%s failed: %v", s.kind, err)
	}
	for _, n := range h.host.taken() {
		h.fault(n.rule, "in %s, %s", s.kind, n.text)
	}
}

// keeping returns the partitions for which the application holds state. ok is
// false if [Subject.State] failed.
func (h *history) keeping() (kept map[strategy.TopicPartition]bool, ok bool) {
	kept = map[strategy.TopicPartition]bool{}
	if h.subject.State == nil {
		return kept, true
	}
	err := h.bounded("State", func() error {
		for _, p := range h.all {
			if _, ok := h.subject.State(p); ok {
				kept[p] = true
			}
		}
		return nil
	})
	h.checker.askedState = true
	if err == nil && len(kept) > 0 {
		h.checker.sawState = true
	}
	return kept, err == nil
}

// state returns the application's state for a partition.
func (h *history) state(p strategy.TopicPartition) (text string, ok bool) {
	said := new(string)
	err := h.bounded("State", func() error { *said, _ = h.subject.State(p); return nil })
	if err != nil {
		return "", false
	}
	return *said, true
}

// judgeKept checks which partitions have state after a step. If the callback's
// context has ended, a wrapper may have left the callback running, so judgeKept
// waits for the state to become correct.
func (h *history) judgeKept(s *step, before map[strategy.TopicPartition]bool, succeeded bool) {
	if h.subject.State == nil {
		return
	}
	deadline := time.Now().Add(h.patience)
	for {
		after, ok := h.keeping()
		if !ok {
			return
		}
		rule, format, p := h.wrongly(s, before, after, succeeded)
		if rule == "" {
			return
		}
		// Do not wait if an earlier sequence has already broken this rule.
		if s.ends == lives || len(h.checker.found[rule]) > 0 || time.Now().After(deadline) {
			h.fault(rule, format, s.kind, name(p))
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// wrongly looks for a partition whose state violates a rule. It returns the
// rule, a message format and the partition.
func (h *history) wrongly(s *step, before, after map[strategy.TopicPartition]bool, succeeded bool) (rule, format string, p strategy.TopicPartition) {
	has := h.host.current()
	for _, p := range h.all {
		about := slices.Contains(s.parts, p)
		mine := slices.Contains(has, p)
		switch {
		case h.prepared[p] != nil: // a prepared partition may have state
		case about && s.kind != assign && after[p]:
			return ruleGone, "after %s, state remains for %s", p
		case !mine && !about && after[p]:
			return ruleOutside, "after %s, state exists for %s, which the member does not own", p
		case mine && !about && before[p] && !after[p]:
			return ruleStays, "after %s, state is missing for %s, which the member still owns", p
		case about && s.kind == assign && s.ends == lives && succeeded:
			if h.kept[p] && !after[p] {
				return ruleState, "after %s, state is missing for %s, although an earlier assignment created it", p
			}
			h.kept[p] = after[p]
		}
	}
	return "", "", p
}

// past is the application's state for a partition after its latest record was
// handled.
type past struct {
	next int64 // the offset after the latest handled record
	text string
}

// resume replays each reassigned partition up to the offset that it had reached
// before. The application's state must then equal its earlier state at that
// offset.
func (h *history) resume(parts []strategy.TopicPartition) {
	if h.subject.State == nil || h.subject.Handle == nil {
		return
	}
	for _, p := range parts {
		at, known := h.past[p]
		from, denied := h.next(p), h.host.wasDenied(p)
		// An application that creates its state lazily has none before the
		// first record.
		if !known || denied || from > at.next || from == at.next && !h.kept[p] {
			h.remember(p)
			continue
		}
		for h.next(p) < at.next {
			if h.handleOne(p) != nil {
				return
			}
		}
		text, ok := h.state(p)
		if !ok {
			return
		}
		if text != at.text {
			h.fault(ruleState, "%s was reassigned at offset %d; on reaching offset %d, "+
				"its state was %q before the reassignment but %q after it",
				name(p), from, at.next, at.text, text)
			return
		}
	}
}

// work runs between callbacks. It usually handles one record per partition, and
// then saves the application's state for later comparison.
func (h *history) work() {
	parts := h.host.delivering()
	h.host.tick(parts) // commits all but the last record
	if len(h.done)%3 != 0 {
		if h.handle(parts) != nil {
			return
		}
	}
	for _, n := range h.host.taken() {
		h.fault(n.rule, "between callbacks, %s", n.text)
	}
	for _, p := range parts {
		h.remember(p)
	}
}

func (h *history) remember(p strategy.TopicPartition) {
	if h.subject.State == nil {
		return
	}
	if text, ok := h.state(p); ok {
		h.past[p] = past{next: h.next(p), text: text}
	}
}

func (h *history) next(p strategy.TopicPartition) int64 {
	h.host.mu.Lock()
	defer h.host.mu.Unlock()
	return h.host.shares[p].next
}
