package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// lookSoon is when to look again at what is in doubt or missing.
const lookSoon = 500 * time.Millisecond

// readerTopics knows the topics of a reader, and notices changes. It is safe for concurrent use, but for look.
type readerTopics struct {
	run    *readerRun
	lookup *lookup
	names  []string
	early  chan struct{} // has room for one: look now

	mu      sync.Mutex
	known   map[string]topic
	missing map[string]bool  // reported as missing
	doubts  map[string]doubt // how often a topic, or a partition of it, was not there in a row
	odd     map[string]error // of the last refresh
	nodes   map[int32]string // addresses of brokers, by node id
}

func newReaderTopics(r *readerRun) *readerTopics {
	t := &readerTopics{
		run: r, early: make(chan struct{}, 1),
		known: map[string]topic{}, missing: map[string]bool{}, doubts: map[string]doubt{},
	}
	t.lookup = newLookup(r.conf, r.brokers, t.expected)
	for _, list := range r.cfg.Ranges {
		t.names = append(t.names, list.Topic)
	}
	slices.Sort(t.names)
	t.names = slices.Compact(t.names)
	return t
}

// begin looks for the first time.
func (t *readerTopics) begin(ctx context.Context) error {
	seen, err := t.lookup.ask(ctx, t.names, nil)
	if err != nil {
		return err
	}
	if t.take(seen) {
		t.hurry()
	}
	return nil
}

// expected returns the topics that should exist.
func (t *readerTopics) expected() map[string]topic {
	t.mu.Lock()
	defer t.mu.Unlock()
	return expectedTopics(t.known, t.names, t.missing)
}

// id returns a topic's id, or zero if it is unknown.
func (t *readerTopics) id(name string) topicID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.known[name].id
}

// watch looks again and again until ctx ends.
func (t *readerTopics) watch(ctx context.Context) {
	defer t.lookup.hangUp()
	wait := t.run.base.TopicInterval
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		case <-t.early:
			if !pause(ctx, gatherTime) { // for more reasons to come
				return
			}
		}
		wait = t.run.base.TopicInterval
		seen, err := t.lookup.ask(ctx, t.names, nil)
		if err != nil {
			if ctx.Err() == nil {
				t.run.log.Warn("topics could not be looked at", "error", err)
			}
			wait = min(wait, lookSoon)
			continue
		}
		if t.take(seen) {
			wait = min(wait, lookSoon)
		} else {
			t.run.failCut()
		}
		t.run.bounds.again()
	}
}

// hurry has topics looked at soon.
func (t *readerTopics) hurry() {
	select {
	case t.early <- struct{}{}:
	default:
	}
}

// take takes over what was seen, and returns whether to look again soon. What is not there is believed to be missing at the second look, as
// brokers that have just started do not know all yet.
func (t *readerTopics) take(seen sight) (unsure bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.nodes = seen.nodes
	for _, n := range t.names {
		is, ok := seen.found[n]
		switch {
		case slices.Contains(seen.refused, n):
			t.run.fail(&RangeError{Topic: n, Partition: -1, Err: ErrTopicUnauthorized})
		case ok:
			unsure = t.appeared(is) || unsure
		case seen.odd[n] != nil:
			unsure = true
			if _, known := t.known[n]; !known && t.odd[n] == nil {
				t.run.observe(ReadTrouble{Partition: strategy.TopicPartition{Topic: n, Partition: -1},
					Err: seen.odd[n]})
			}
		default:
			unsure = true
			t.vanished(n, &seen)
		}
	}
	t.odd = seen.odd
	return unsure
}

// appeared takes over a topic that is there.
func (t *readerTopics) appeared(is topic) (unsure bool) {
	was, known := t.known[is.Name]
	if is.id == (topicID{}) {
		is.id = was.id // it was told by a broker before Kafka 2.8, while brokers are being upgraded
	}
	anew := known && was.id != is.id && was.id != (topicID{})
	if known && !anew && is.Partitions < was.Partitions {
		return true // that broker is behind
	}
	if anew {
		t.run.observe(TopicRecreated{Topic: is.Name, Partitions: is.Partitions})
		t.run.lapse(is.Name)
	}
	back := t.missing[is.Name]
	if back {
		delete(t.missing, is.Name)
		t.run.observe(TopicFound{Topic: is.Name, Partitions: is.Partitions})
	}
	t.known[is.Name] = is
	t.run.grown(is.Name, is.Partitions)
	if anew || back {
		t.run.drop(is.Name, is.Partitions)
	}
	lacking := t.run.lacking(is.Name, is.Partitions)
	if len(lacking) == 0 {
		delete(t.doubts, is.Name)
		return false
	}
	t.doubts[is.Name] = doubt{t.doubts[is.Name].count + 1, time.Now()}
	if t.doubts[is.Name].count == 2 && !t.run.cfg.WaitMissing {
		t.run.fail(lackingError(is, lacking))
	}
	return true
}

// mostLacking is how many partitions that do not exist are named, so that a wrong range of them is not told for ever.
const mostLacking = 10

// lackingError says which partitions a topic does not have.
func lackingError(is topic, lacking []int32) error {
	var errs []error
	for _, p := range lacking[:min(len(lacking), mostLacking)] {
		errs = append(errs, &RangeError{Topic: is.Name, Partition: p, Err: fmt.Errorf("%w; the topic has partitions 0 to %d", ErrNoPartition, is.Partitions-1)})
	}
	switch more := len(lacking) - len(errs); {
	case more > 0:
		errs = append(errs, fmt.Errorf("reading %s: %d more partitions do not exist", is.Name, more))
	case len(errs) == 1:
		return errs[0]
	}
	return errors.Join(errs...)
}

// vanished takes it that a topic is not there.
func (t *readerTopics) vanished(name string, seen *sight) {
	d := t.doubts[name]
	deleted := d.add(seen, t.run.base.TopicInterval)
	if t.doubts[name] = d; !deleted {
		return
	}
	_, known := t.known[name]
	delete(t.known, name)
	if !t.missing[name] {
		t.missing[name] = true
		if t.run.cfg.WaitMissing {
			t.run.observe(TopicMissing{Topic: name})
		}
		if !known && !t.run.cfg.WaitMissing {
			t.run.fail(&RangeError{Topic: name, Partition: -1, Err: fmt.Errorf("%w; is the name right? ReaderConfig.WaitMissing waits for it", ErrNoPartition)})
		}
		if known {
			t.run.lapse(name)
		}
	}
}

// leading lists partitions by the broker that leads them, and has the brokers' addresses. Those that have none are apart, with what is wrong.
func (t *readerTopics) leading(lives []*life) (led map[int32][]*life, nodes map[int32]string, failed map[*life]error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	led, failed = map[int32][]*life{}, map[*life]error{}
	for _, l := range lives {
		at := l.part.at
		switch is, ok := t.known[at.Topic]; {
		case !ok || at.Partition >= is.Partitions:
			failed[l] = ErrNoPartition
		case int(at.Partition) >= len(is.leaders) || is.leaders[at.Partition] < 0 || t.nodes[is.leaders[at.Partition]] == "":
			failed[l] = errNoLeader
		default:
			node := is.leaders[at.Partition]
			led[node] = append(led[node], l)
		}
	}
	return led, t.nodes, failed
}

var errNoLeader = errors.New("the partition has no leader")

// lapse has partitions of a topic that is gone, or another one now, begin anew.
func (r *readerRun) lapse(topic string) {
	for _, p := range r.list() {
		if p.at.Topic != topic {
			continue
		}
		if p.to.To != ToNever || !r.cfg.WaitMissing {
			r.fail(&RangeError{Topic: topic, Partition: -1, Err: ErrTopicGone})
			return
		}
		p.lapse()
	}
}

// failCut ends Run if a log was cut off before the end of a range, and the topic is the one that it was.
func (r *readerRun) failCut() {
	for _, p := range r.list() {
		if err := p.cut.Load(); err != nil {
			r.fail(err)
		}
	}
}

// grown has partitions read that a range of a whole topic has and that are not read yet. Those that come later than others are new.
func (r *readerRun) grown(topic string, partitions int32) {
	for i := range r.cfg.Ranges {
		ranged := &r.cfg.Ranges[i]
		if ranged.Topic != topic || ranged.Partitions != nil {
			continue
		}
		late := r.expanded[i]
		if late && ranged.To.To != ToNever {
			continue
		}
		r.expanded[i] = true
		for n := range partitions {
			r.add(strategy.TopicPartition{Topic: topic, Partition: n}, ranged, late)
		}
		if !late {
			r.mu.Lock()
			r.whole--
			r.mu.Unlock()
		}
	}
}

// lacking lists partitions that are wanted of a topic that has fewer.
func (r *readerRun) lacking(topic string, partitions int32) (list []int32) {
	for i := range r.cfg.Ranges {
		for _, p := range r.cfg.Ranges[i].Partitions {
			if r.cfg.Ranges[i].Topic == topic && p >= partitions {
				list = append(list, p)
			}
		}
	}
	return list
}
