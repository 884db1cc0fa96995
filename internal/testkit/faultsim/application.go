package faultsim

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// An application processes the delivered partitions and commits its progress.
type application struct {
	p         *Process
	positions map[strategy.TopicPartition]int64
	of        map[strategy.TopicPartition][16]byte // each partition's topic id when it was assigned
	postponed map[strategy.TopicPartition]bool     // assigned, but the topic does not exist
	delivered map[strategy.TopicPartition]bool
	running   *membership.Callback
	commits   uint64
	waiting   map[uint64]func() // functions to call when a commit's result arrives, by commit ID
	asked     map[uint64]membership.Commit
	confirmed map[strategy.TopicPartition]int64 // the last acknowledged offsets
	rewinds   map[strategy.TopicPartition]rewind
	// preparing holds a flag for each partition that is being prepared. The
	// flag becomes true when the preparation finishes. Each preparation
	// allocates a new flag.
	preparing map[strategy.TopicPartition]*bool
}

// A rewind is a pending commit that lowers a partition's offset.
type rewind struct {
	offset int64
	id     uint64
}

var errAssign = errors.New("cannot take the partitions over")

func (a *application) init(p *Process) {
	a.p = p
	a.positions = map[strategy.TopicPartition]int64{}
	a.delivered = map[strategy.TopicPartition]bool{}
	a.waiting = map[uint64]func(){}
	a.postponed = map[strategy.TopicPartition]bool{}
	a.of = map[strategy.TopicPartition][16]byte{}
	a.asked = map[uint64]membership.Commit{}
	a.confirmed = map[strategy.TopicPartition]int64{}
	a.rewinds = map[strategy.TopicPartition]rewind{}
}

// take applies the parts of the membership state machine's output that concern
// the application.
func (a *application) take(out *membership.Output) {
	w := a.p.w
	for _, tp := range out.Stop {
		delete(a.delivered, tp)
	}
	for _, answer := range out.Answers {
		a.answered(answer)
		if then := a.waiting[answer.ID]; then != nil {
			delete(a.waiting, answer.ID)
			a.p.at(w.now, then)
		}
	}
	if out.Callback != nil {
		a.call(*out.Callback)
	}
	for _, tp := range out.Start {
		a.delivered[tp] = true
		w.check(a.p.callbacks.started(a.p, tp))
	}
	a.prepare(out)
}

// call runs a callback. An assign callback reads the start offsets. A revoke
// callback commits and waits for the result.
func (a *application) call(c membership.Callback) {
	w := a.p.w
	w.check(a.p.callbacks.begun(a.p, &c))
	a.running = &c
	if c.Kind == membership.Assign {
		for _, tp := range c.Partitions {
			a.begin(tp)
		}
	}
	takes := cmp.Or(a.p.spec.Slow[c.Kind], max(a.p.spec.Callback, time.Millisecond))
	done := func() { a.done(c) }
	a.p.at(w.now+takes, func() {
		if c.Kind == membership.Revoke {
			a.commit(c.Partitions, done)
			return
		}
		done()
	})
}

// begin takes a partition over. Like the consumer, it postpones one that neither
// the process's metadata nor a refresh has.
func (a *application) begin(tp strategy.TopicPartition) {
	w := a.p.w
	has := func(t membership.TopicCount) bool { return t.Topic == tp.Topic && tp.Partition < t.Partitions }
	a.postponed[tp] = !slices.ContainsFunc(a.p.knows, has) && !slices.ContainsFunc(w.counts(), has)
	a.positions[tp] = w.offsets.at(w, tp)
	a.of[tp] = a.p.topicID(tp.Topic)
	delete(a.confirmed, tp)
}

// resume tries the postponed partitions again, after a metadata refresh.
func (a *application) resume() {
	for tp, postponed := range a.postponed {
		if postponed {
			a.begin(tp)
		}
	}
}

func (a *application) done(c membership.Callback) {
	a.p.callbacks.ended(&c)
	a.running = nil
	in := membership.CallbackDone{ID: c.ID}
	if c.Kind == membership.Assign && a.p.spec.FailAssign {
		in.Err = errAssign
	}
	a.p.step(in)
}

// work simulates processing: it advances the offset of each delivered
// partition, and commits occasionally.
func (a *application) work() {
	if !a.p.alive || a.p.w.opts.Idle {
		return
	}
	w := a.p.w
	var list []strategy.TopicPartition
	for _, tp := range a.p.Machine.Owned() {
		if a.delivered[tp] && !a.postponed[tp] {
			a.positions[tp]++
			list = append(list, tp)
		}
	}
	if len(list) > 0 && len(a.waiting) < 3 {
		a.commit(list, nil)
		switch w.rng.IntN(24) {
		case 0, 1, 2:
			a.commitLate(list)
		case 3:
			a.rewind(list[w.rng.IntN(len(list))], int64(1+w.rng.IntN(3)))
		}
	}
	if w.group != nil && w.rng.IntN(4) == 0 {
		a.commitForeign()
	}
	a.p.at(w.now+300*time.Millisecond+w.delay(), a.work)
}
