package consumer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// gatherTime is how long a change of what the member reads or says of itself waits for more, see [Consumer.Subscribe].
const gatherTime = 100 * time.Millisecond

const (
	lookTime    = 10 * time.Second // for a look at topics
	confirmTime = time.Second      // for a look that a revocation waits for
	freshTime   = time.Second      // in which nothing is looked at again that a round waits for
	firstTime   = time.Second / 2  // that a join waits for a look at most
	keepTime    = time.Minute      // for which a topic is remembered that nobody looks for any more

	oftenLooks = 4 // soon after somebody has asked for one
	soonest    = 100 * time.Millisecond
)

// topics knows what the member reads, the topics of that and those of the plans that it makes, and notices changes. It is safe for
// concurrent use.
type topics struct {
	driver *driver
	early  chan struct{} // has room for one: look now
	first  chan struct{} // has room for one: look now, as a join waits for it
	often  atomic.Int32  // how many more times to look soon, as a broker may be behind what somebody has asked to be looked for
	ready  chan struct{} // closed when brokers can be asked

	lookup *lookup // from begin on

	told    []string // that the member subscribes to; the loop's own
	telling bool     // it was told before; the loop's own

	mu       sync.Mutex
	wanted   *subscription
	matched  map[string]bool // topics of the pattern
	gone     map[string]bool // that were, and do not exist: the member is to be told
	settled  bool            // the pattern was looked for: what comes to match it now is new
	reported []string        // topics of the pattern that observers know of; nil if they were not told

	known   map[string]topic
	starts  map[string]baseline  // of subscribed topics
	planned []string             // topics of others, in this member's plan
	missing map[string]bool      // subscribed to by name, and not there
	unseen  map[string]error     // subscribed to by name, and why their metadata is unavailable
	unsure  map[string]bool      // to be looked for again soon
	doubts  map[string]doubt     // of known topics that were missing
	looked  map[string]time.Time // when a topic was looked at last
	nodes   map[int32]string     // addresses of brokers, by node id, as the last answer had them
}

// A topic is one that exists.
type topic struct {
	strategy.Topic
	id       topicID
	internal bool    // to Kafka
	leaders  []int32 // of partitions, by node id; -1 where there is none
}

// A topicID tells a topic from others that had its name before. It is zero with brokers before Kafka 2.8.
type topicID = [16]byte

func newTopics(d *driver) *topics {
	wanted, _ := newSubscription(d.cfg.Topics, d.cfg.Pattern) // New has checked it
	return &topics{
		driver: d, early: make(chan struct{}, 1), first: make(chan struct{}, 1), ready: make(chan struct{}),
		wanted: wanted, matched: map[string]bool{}, gone: map[string]bool{},
		known: map[string]topic{}, starts: map[string]baseline{}, missing: map[string]bool{},
		unseen: map[string]error{}, unsure: map[string]bool{}, doubts: map[string]doubt{},
		looked: map[string]time.Time{},
	}
}

// begin looks for the first time. Topics that are not there are waited for; that the user may
// see none of those that are named is an error, unless there is a pattern.
func (t *topics) begin(ctx context.Context) error {
	t.lookup = newLookup(t.driver.conf, t.driver.brokers, t.expected)
	close(t.ready)
	wanted := t.wants()
	s, err := t.see(ctx)
	if err != nil {
		return err
	}
	if wanted.pattern == nil && len(s.refused) == len(wanted.topics) {
		return fmt.Errorf("topic %s: %w", s.refused[0], ErrTopicUnauthorized)
	}
	t.take(s, wanted.pattern != nil)
	return nil
}

// expected returns the topics that should exist.
func (t *topics) expected() map[string]topic {
	owned := t.driver.host.current()
	t.mu.Lock()
	defer t.mu.Unlock()
	expected := expectedTopics(t.known, t.wanted.topics, t.missing)
	for _, tp := range owned {
		is := expected[tp.Topic]
		is.Partitions = max(is.Partitions, slices.Max(tp.Partitions)+1)
		expected[tp.Topic] = is
	}
	return expected
}

// id returns a topic's id, or zero if it is unknown.
func (t *topics) id(name string) topicID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.known[name].id
}

// watch looks again and again until ctx ends: at everything every [Config.TopicInterval] and when it is asked to, and in between for what is
// missing or in doubt.
func (t *topics) watch(ctx context.Context) {
	interval := t.driver.cfg.TopicInterval
	wait, due := interval, time.Now().Add(interval)
	for {
		all, joins := true, false
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
			all = !time.Now().Before(due)
		case <-t.early:
		case <-t.first:
			joins = true
		}
		again, err := t.look(ctx, all)
		if err != nil && ctx.Err() == nil {
			t.driver.log.Warn("topics could not be looked at", "error", err)
		}
		if joins {
			t.driver.post(func() { t.driver.step(membership.Looked{}) })
		}
		if all && err == nil {
			due = time.Now().Add(interval)
		}
		if n := t.often.Load(); n > 0 && t.often.CompareAndSwap(n, n-1) {
			due = earlier(due, time.Now().Add(soonest<<(oftenLooks-n)))
		}
		if wait = max(0, time.Until(due)); again || err != nil {
			wait = min(interval, time.Second, max(wait, soonest))
		}
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// lookFirst has topics looked at before the member joins, if there are any that it may not know of. It belongs to the loop.
func (t *topics) lookFirst() {
	if t.wants().pattern == nil {
		t.driver.step(membership.Looked{})
		return
	}
	select {
	case t.first <- struct{}{}:
	default:
	}
}

// hurry has topics looked at soon, as one of them seems to have gone.
func (t *topics) hurry() {
	select {
	case t.early <- struct{}{}:
	default:
	}
}

// look asks once, about everything or only about what is missing or in doubt, and tells the member. It returns whether to look again soon.
func (t *topics) look(ctx context.Context, all bool) (again bool, err error) {
	wanted := t.wants()
	var s sight
	if all || wanted.pattern == nil {
		s, err = t.see(ctx)
	} else {
		s, err = t.ask(ctx, t.unsureOf())
	}
	if err != nil {
		return true, err
	}
	again = t.take(s, all && wanted.pattern != nil && wanted == t.wants())
	t.driver.post(t.tell)
	return again || wanted != t.wants(), nil
}

// tell tells the member, on the driver's goroutine.
func (t *topics) tell() {
	names, gone, counts := t.toTell()
	changed := t.telling && !slices.Equal(names, t.told)
	t.told, t.telling = names, true
	t.driver.step(membership.Subscribe{Topics: names, Gone: gone, Known: counts})
	if changed {
		t.driver.ask()
	}
}

// tellNow tells the member and waits until it knows.
func (t *topics) tellNow() {
	told := make(chan struct{})
	if t.driver.post(func() { t.tell(); close(told) }) {
		select {
		case <-told:
		case <-t.driver.over:
		}
	}
}

// confirm looks whether partitions exist, and returns those that do not, once the member has been told. Their topics may have been deleted, or
// made anew, since the last look, and another member may have seen that: what the group takes from this one then is not for anybody else, and
// what it gives is new. A broker that does not answer is not waited for.
func (t *topics) confirm(
	ctx context.Context, parts []strategy.TopicPartition, revoked bool,
) (gone []strategy.TopicPartition) {
	ctx, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	names := topicsOf(parts)
	// However recent the last look is, a partition that it lacks may be more recent.
	ask := len(t.unknown(parts)) > 0 || !t.fresh(names) || t.doubtful(names)
	for left := confirmLooks; ask && left > 0; left-- {
		s, err := t.ask(ctx, names)
		if err != nil {
			t.driver.log.Debug("it is not known whether topics were deleted", "error", err)
			return nil
		}
		s.sole = s.sole && !revoked // then the leader has seen it too
		t.take(s, false)
		if ask = t.doubtful(names); ask {
			t.lookup.rotate() // so that another broker is asked, if there are several
		}
	}
	t.tellNow()
	return t.deleted(parts)
}

// confirmLooks bounds how often confirm asks: brokers that refuse or are behind leave a doubt as it is.
const confirmLooks = 4

// deleted returns those of the partitions that are unknown for no other reason. A topic with an id loses none, so there a broker is behind; if
// the id is a new one, the member has lost them by that.
func (t *topics) deleted(parts []strategy.TopicPartition) []strategy.TopicPartition {
	unknown := t.unknown(parts)
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(unknown, func(p strategy.TopicPartition) bool {
		return t.known[p.Topic].id != (topicID{}) || t.unseen[p.Topic] != nil
	})
}

// unknown returns those of the partitions that were not there at the last look.
func (t *topics) unknown(parts []strategy.TopicPartition) (list []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		if p.Partition >= t.known[p.Topic].Partitions {
			list = append(list, p)
		}
	}
	return list
}

// fresh says whether topics were looked at a moment ago.
func (t *topics) fresh(names []string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(names, func(n string) bool { return time.Since(t.looked[n]) > freshTime })
}

// doubtful says whether one of the topics was not there the last time, and is not believed to be deleted.
func (t *topics) doubtful(names []string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(names, func(n string) bool { return t.doubts[n].count > 0 })
}

// forPlan returns the topics that a plan needs, as they are now, or as they were known last where nobody can be asked.
func (t *topics) forPlan(ctx context.Context, names []string) []strategy.Topic {
	if !t.fresh(names) || t.doubtful(names) {
		ctx, cancel := context.WithTimeout(ctx, lookTime)
		defer cancel()
		s, err := t.ask(ctx, names)
		if err != nil {
			t.driver.log.Warn("topics could not be looked at for the plan; what was known last is used", "error", err)
		} else {
			t.take(s, false)
			t.tellNow() // or the member takes the plan for outdated, and rebalances until its next look
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.planned = slices.Clone(names)
	var list []strategy.Topic
	for _, n := range names {
		if is, ok := t.known[n]; ok {
			list = append(list, is.Topic)
		}
	}
	return list
}
