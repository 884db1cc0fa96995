package consumertest

import (
	"context"
	"fmt"
	"iter"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// A checker runs many sequences of callbacks, each on a new [Subject].
type checker struct {
	CallbackOptions
	newSubject func(h *Host) Subject
	hangs      int
	prepares   bool                // true if any Subject so far implemented OnPrepare
	askedState bool                // true if Subject.State was called
	sawState   bool                // true if Subject.State has reported state
	found      map[string][]*Fault // the first maxFaults faults of each rule
	more       map[string]int      // number of faults that are not in the found map, by rule
}

const (
	maxFaults = 3 // faults reported per rule; one bug usually fails most sequences
	maxHangs  = 2 // checking stops after this many calls have hung
)

func newChecker(o CallbackOptions, newSubject func(h *Host) Subject) *checker {
	if o.Patience <= 0 {
		o.Patience = 5 * time.Second
	}
	if len(o.Topics) == 0 {
		o.Topics = []string{"orders", "payments"}
	}
	return &checker{CallbackOptions: o, newSubject: newSubject, found: map[string][]*Fault{}, more: map[string]int{}}
}

// all runs every sequence of callbacks and returns the faults by rule.
func (c *checker) all() map[string][]*Fault {
	c.playAll(sequences(c.Topics, c.Seed))
	if c.prepares && c.hangs < maxHangs {
		c.playAll(preparedSequences(c.Topics, c.Seed))
	}
	if c.askedState && !c.sawState && len(c.found) == 0 {
		c.add(&Fault{Rule: ruleState, Detail: "Subject.State never reported state, so no state was checked; " +
			"set CallbackOptions.Topics and Subject.Handle so that the application keeps some, or leave State nil"})
	}
	for rule, n := range c.more {
		c.found[rule] = append(c.found[rule], &Fault{Rule: rule, Detail: fmt.Sprintf("and %d more sequences", n)})
	}
	return c.found
}

// playAll runs each sequence of callbacks on a new [Subject]. It stops early if
// too many calls hang.
func (c *checker) playAll(all iter.Seq[[]step]) {
	for steps := range all {
		h := &history{
			checker: c, host: newHost(c.Commits), patience: c.Patience, mayFail: c.MayFail, all: universe(c.Topics, outsiders),
			kept: map[strategy.TopicPartition]bool{}, past: map[strategy.TopicPartition]past{},
			prepared: map[strategy.TopicPartition]*callbacks.Preparation{},
		}
		h.play(c.newSubject, steps)
		for _, f := range h.taken() {
			c.add(f)
		}
		if h.hangs() {
			c.hangs++
			if c.hangs == maxHangs {
				break
			}
		}
	}
}

// outsiders is how many partitions per topic are inspected, including some that
// are never assigned.
const outsiders = 4

// add records a fault. If it repeats an earlier message, or its rule already
// has maxFaults faults, add only counts it.
func (c *checker) add(f *Fault) {
	says, _, _ := strings.Cut(f.Detail, "\n")
	for _, g := range c.found[f.Rule] {
		if strings.HasPrefix(g.Detail, says+"\n") {
			c.more[f.Rule]++
			return
		}
	}
	if len(c.found[f.Rule]) == maxFaults {
		c.more[f.Rule]++
		return
	}
	c.found[f.Rule] = append(c.found[f.Rule], f)
}

// A history runs one sequence of callbacks on one [Subject], and collects the
// rule violations.
type history struct {
	checker  *checker
	host     *Host
	subject  Subject
	patience time.Duration
	mayFail  bool
	all      []strategy.TopicPartition

	done       []*step
	generation int32
	arguments  []argument

	preparer callbacks.OnPrepare // the subject's OnPrepare; may be nil
	// prepared holds the partitions that were passed to OnPrepare, and are not
	// yet assigned or discarded.
	prepared map[strategy.TopicPartition]*callbacks.Preparation

	kept map[strategy.TopicPartition]bool // partitions that had state right after OnAssign
	past map[strategy.TopicPartition]past // state after the latest handled record

	mu     sync.Mutex
	faults []*Fault
	hung   bool // a call has not returned, so no further calls are made
	over   bool // the sequence has ended; any later fault comes from an abandoned call
}

// play runs the steps on a new subject, and stops at the first fault.
func (h *history) play(newSubject func(h *Host) Subject, steps []step) {
	made := new(Subject)
	err := h.bounded("newSubject", func() error {
		*made = newSubject(h.host)
		return nil
	})
	if err != nil {
		return
	}
	h.subject = *made
	if h.subject.Callbacks == nil {
		h.fault(ruleErrors, "the subject has no callbacks")
		return
	}

	// The checker plays sequences with OnPrepare once it has seen that method,
	// so every later subject needs it too.
	h.preparer = callbacks.PreparerOf(h.subject.Callbacks)
	if h.preparer != nil {
		h.checker.prepares = true
	} else if h.checker.prepares {
		h.fault(ruleErrors, "the subject has no OnPrepare, but an earlier one had")
		return
	}

	for _, s := range steps {
		if !h.step(&s) {
			break
		}
	}
	h.discardRest()

	// The arguments are compared last, as the application may keep one and
	// change it after its callback has returned.
	for _, a := range h.arguments {
		if !reflect.DeepEqual(a.given, a.copy) {
			h.fault(ruleArguments, "the argument of %s was changed from %+v to %+v", a.step, a.copy, a.given)
			break
		}
	}

	if h.subject.Close != nil && !h.hangs() {
		_ = h.bounded("closing the subject", h.subject.Close) // h.bounded has already recorded any error
	}
}

// fault records a violation of a rule. It may be called from any goroutine.
func (h *history) fault(rule, format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.over {
		return
	}
	var b strings.Builder
	fmt.Fprintf(&b, format, args...)
	b.WriteString("\nin the sequence")
	for _, s := range h.done {
		b.WriteString("\n\t" + s.String())
	}
	h.faults = append(h.faults, &Fault{Rule: rule, Detail: b.String()})
}

// hang notes that a call has not returned.
func (h *history) hang() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hung = true
}

func (h *history) hangs() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.hung
}

// taken marks the sequence as ended, and returns the faults that were found.
func (h *history) taken() []*Fault {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.over = true
	return h.faults
}

func (h *history) clean() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.faults) == 0
}

// step runs one step, and reports whether the sequence can continue.
func (h *history) step(s *step) bool {
	if s.kind == assign && h.preparer != nil {
		h.endPreparations(s)
	}
	h.mu.Lock()
	h.done = append(h.done, s)
	h.mu.Unlock()
	before, ok := h.keeping()
	if !ok {
		return false
	}
	h.host.during(s)
	err := h.call(s)
	h.host.during(nil)
	h.judge(s, err)
	if !h.clean() {
		return false
	}
	h.judgeKept(s, before, err == nil)
	if err != nil && s.kind == assign && s.ends == lives {
		return h.again(s)
	}
	if h.clean() && s.kind == assign && s.ends == lives {
		h.resume(s.parts)
	}
	if h.clean() {
		h.work()
	}
	return h.clean()
}

// again retries a failed OnAssign as RetryAssign does, revoking the partitions
// first. A second failure ends the sequence.
func (h *history) again(s *step) bool {
	if !h.clean() || !h.step(&step{kind: revoke, parts: s.parts}) {
		return false
	}
	if n := len(h.done); n >= 3 && h.done[n-3].kind == revoke && reflect.DeepEqual(h.done[n-3].parts, s.parts) {
		if rest := h.host.current(); len(rest) > 0 {
			h.step(&step{kind: revoke, parts: rest})
		}
		return false
	}
	return h.step(&step{kind: assign, parts: s.parts})
}

// call calls the step's callback.
func (h *history) call(step *step) error {
	h.generation++
	event := callbacks.Event{Group: "consumertest", Member: "member-1", Generation: h.generation}

	switch step.kind {
	case prepare, discard:
		return h.callPreparer(step, event)
	case assign:
		committed := h.host.begin(step.parts)
		event.Current = strategy.ByTopic(h.host.current())
		assignment := &callbacks.Assignment{Event: event, Added: strategy.ByTopic(step.parts), Committed: committed}
		assignment.ListOffsetsFunc = h.host.listOffsets
		h.noteArgument(step, assignment.Event, assignment.Added, assignment.Committed)
		err := h.callback(step, func(ctx context.Context) error {
			return h.assigned(ctx, assignment)
		})
		starts := assignment.End()
		if err == nil && step.ends == lives {
			h.host.deliver(step.parts, starts)
		}
		return err

	case revoke:
		h.host.tick(step.parts)
		event.Current = strategy.ByTopic(without(h.host.current(), step.parts))
		revocation := &callbacks.Revocation{
			Event: event, Removed: strategy.ByTopic(step.parts),
			Positions: h.host.positions(step.parts), CommitFunc: h.host.Commit,
		}
		h.noteArgument(step, revocation.Event, revocation.Removed, revocation.Positions)
		err := h.callback(step, func(ctx context.Context) error { return h.subject.Callbacks.Revoked(ctx, revocation) })
		revocation.End()
		h.host.drop(step.parts)
		if err != nil && h.host.commits == consumer.CommitManual {
			h.host.deny(step.parts)
		}
		return err

	default:
		// Unlike revoked partitions, lost ones are gone before the callback.
		h.host.drop(step.parts)
		event.Current = strategy.ByTopic(h.host.current())
		if step.reason == callbacks.LossExpired {
			event.Member = "" // the coordinator has invalidated the id
		}
		loss := &callbacks.Loss{Event: event, Removed: strategy.ByTopic(step.parts), Reason: step.reason}
		h.noteArgument(step, loss.Event, loss.Removed, nil)
		return h.callback(step, func(ctx context.Context) error { return h.subject.Callbacks.Lost(ctx, loss) })
	}
}

// assigned calls OnAssign. Like a consumer, it fails if commits would pass the
// state that the call has loaded.
func (h *history) assigned(ctx context.Context, a *callbacks.Assignment) error {
	if h.host.commits != consumer.CommitManual {
		ctx = offsetstore.CollectNeeds(ctx, nil)
	}

	if err := h.subject.Callbacks.Assigned(ctx, a); err != nil {
		return err
	}
	return offsetstore.CheckStarts(ctx, a.End())
}

// An argument holds a callback's argument and a copy, to detect modification.
type argument struct {
	step        *step
	given, copy handed
}

type handed struct {
	Current, Partitions []strategy.TopicPartitions
	Offsets             any
}

// noteArgument stores a callback's argument and a copy of it, so that a later
// check can detect modification.
func (h *history) noteArgument(s *step, e callbacks.Event, parts []strategy.TopicPartitions, offsets any) {
	given := handed{Current: e.Current, Partitions: parts, Offsets: offsets}
	h.arguments = append(h.arguments, argument{step: s, given: given, copy: given.clone()})
}
