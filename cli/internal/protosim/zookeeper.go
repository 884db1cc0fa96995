package protosim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// registry simulates a group of Kafka 0.8 consumers. They coordinate only
// through ZooKeeper, with one node per member and one per owned partition.
//
// Each member is notified of a change after a random delay. It reads the member
// list, releases its partitions, and computes its new partitions. It claims
// each partition by creating the partition's node. If a node already exists,
// the member releases its claims, backs off and retries. After Config.Retries
// attempts, the member owns nothing until the next change. Members never learn
// whether the others succeeded or read the same list.
//
// The model omits offset storage and rebalances caused by broker changes.
type registry struct {
	clock
	cfg    Config
	rng    *rand.Rand
	ledger *ledger

	topics   []strategy.Topic
	members  map[string]*watcher
	order    []*watcher
	versions []*version // oldest first
	owners   map[strategy.TopicPartition]*watcher

	ops int
}

// A version is a past state of the registry, kept to simulate stale reads.
type version struct {
	since   time.Duration
	members []strategy.Member // sorted by member ID
	topics  []strategy.Topic
	readers map[string][]int32 // by topic, ascending indexes into members; nil until it is needed
}

// maxVersions limits the versions that stale reads can see.
const maxVersions = 1000

// A watcher is a Kafka 0.8 consumer.
type watcher struct {
	worker
	r    *registry
	spec strategy.Member

	since       time.Duration // join time
	busy, dirty bool          // busy: a rebalance is running; dirty: another rebalance must follow
	attempts    int           // attempts in the current rebalance
	most        int           // most attempts in any rebalance since the change
	failed      bool          // the member ran out of retries
	gone        bool
	nodes       []strategy.TopicPartition // owned partitions
}

func newRegistry(cfg Config, topics []strategy.Topic) *registry {
	r := &registry{
		cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 2)), ledger: newLedger(),
		members: map[string]*watcher{}, owners: map[strategy.TopicPartition]*watcher{},
	}
	r.ledger.setTopics(nil, topics, 0)
	r.topics = topics
	r.versions = []*version{{topics: topics}}
	return r
}

// apply implements simulator.
func (r *registry) apply(ctx context.Context, change *Change) (Cost, error) {
	if err := change.check(func(id string) bool { return r.members[id] != nil }); err != nil {
		return Cost{}, err
	}
	if len(r.order) > 0 || !change.claims() {
		return r.simulate(ctx, change)
	}
	// Recreate a running group. This protocol ignores existing ownership, so
	// members get their computed ranges. Only the next rebalance counts towards
	// the cost.
	if _, err := r.simulate(ctx, change); err != nil {
		return Cost{}, err
	}
	return r.simulate(ctx, &Change{Topics: r.topics})
}

// simulate applies a change and advances the clock until the group is stable.
func (r *registry) simulate(ctx context.Context, change *Change) (Cost, error) {
	r.now += idleTime
	r.ledger.account(r.now) // discard what it counted before the change
	began := r.now
	r.ops = 0
	for _, w := range r.order {
		w.most, w.failed = 0, false
	}
	r.trigger(change)
	active := func(w *watcher) bool { return w.busy || w.starting > 0 }
	for n := 0; r.pending > 0 || slices.ContainsFunc(r.order, active); n++ {
		if n&1023 == 0 && ctx.Err() != nil {
			return Cost{}, ctx.Err()
		}
		if n > maxEvents*(len(r.order)+1) || !r.next(r.now+24*time.Hour) {
			return Cost{}, fmt.Errorf("%w: %d events are pending after %v", ErrUnsettled, r.pending, r.now-began)
		}
	}
	cost := r.ledger.account(r.now)
	cost.Settle, cost.Requests = r.now-began, r.ops
	for _, w := range r.order {
		cost.Rounds = max(cost.Rounds, w.most)
		if w.failed {
			cost.GaveUp++
		}
	}
	cost.Orphaned = len(r.ledger.orphans())
	return cost, nil
}

// idleTime is the pause between two changes. It ensures that no member still
// reads stale data from ZooKeeper.
const idleTime = time.Minute

// trigger starts all events of a change at the current time.
func (r *registry) trigger(change *Change) {
	if change.Topics != nil {
		r.ledger.setTopics(r.topics, change.Topics, r.now)
		r.topics = change.Topics
	}

	// A crashed member's nodes stay in ZooKeeper until its session expires.
	for _, id := range change.Crash {
		crashed := r.members[id]
		crashed.gone = true
		crashed.end()
		r.afterPending(r.cfg.Session, func() { r.remove(crashed) })
	}

	// A leaving member deletes each partition's node and its own, in one round
	// trip each.
	for _, id := range change.Leave {
		leaver := r.members[id]
		leaver.gone = true
		leaver.end()
		r.afterPending(r.cfg.Revoke+r.cfg.RoundTrip*time.Duration(len(leaver.nodes)+1), func() {
			r.ops += len(leaver.nodes) + 1
			r.remove(leaver)
		})
	}

	for i := range change.Set {
		r.members[change.Set[i].ID].spec = change.Set[i]
	}
	for i := range change.Join {
		joiner := &watcher{worker: newWorker(&r.clock, r.ledger, change.Join[i].ID), r: r, spec: change.Join[i],
			since: r.now}
		r.members[joiner.member] = joiner
		r.order = append(r.order, joiner)
		r.ops++
	}
	r.unwanted()

	// Departures notify the other members later, in remove.
	if change.Topics != nil || len(change.Set) > 0 || len(change.Join) > 0 {
		r.changed()
	}
}

// remove deletes a member's ZooKeeper node and its partition nodes.
func (r *registry) remove(w *watcher) {
	if r.members[w.member] == w {
		delete(r.members, w.member)
	}
	r.order = slices.DeleteFunc(r.order, func(x *watcher) bool { return x == w })
	w.release()
	r.changed()
}

// changed records a new version and notifies each member after a random delay.
func (r *registry) changed() {
	v := &version{since: r.now, topics: r.topics}
	for _, w := range r.order {
		if !w.gone {
			v.members = append(v.members, w.spec)
		}
	}
	slices.SortFunc(v.members, func(a, b strategy.Member) int { return a.Compare(&b) })
	r.versions = append(r.versions, v)

	// No read goes back further than Config.Stale.
	for len(r.versions) > maxVersions || len(r.versions) > 1 && r.versions[1].since <= r.now-r.cfg.Stale {
		r.versions = slices.Delete(r.versions, 0, 1)
	}

	for _, w := range r.order {
		if w.gone {
			continue
		}
		wait := r.cfg.RoundTrip
		// Existing members learn of the change through a ZooKeeper watch, which
		// adds a delay. A new member rebalances at once.
		if len(w.nodes) > 0 || w.busy || w.most > 0 || w.failed {
			wait += time.Duration(r.rng.ExpFloat64() * float64(r.cfg.Watch))
		}
		r.afterPending(wait, w.notice)
	}
}

// read returns the ZooKeeper state as member w sees it. The state may be stale,
// but is never older than w's own registration.
func (r *registry) read(w *watcher) *version {
	at := r.now
	if r.cfg.Stale > 0 {
		at = max(w.since, at-time.Duration(r.rng.Int64N(int64(r.cfg.Stale))))
	}
	for i := len(r.versions) - 1; i > 0; i-- {
		if r.versions[i].since <= at {
			return r.versions[i]
		}
	}
	return r.versions[0]
}

// notice starts a rebalance, or queues one if a rebalance is running.
func (w *watcher) notice() {
	switch {
	case w.gone:
	case w.busy:
		w.dirty = true
	default:
		w.busy = true
		w.failed = false
		w.attempts = 0
		w.attempt()
	}
}

// attempt makes one rebalance attempt. The member reads the member list,
// releases all its partitions, and claims its new partitions.
func (w *watcher) attempt() {
	r := w.r
	w.attempts++
	w.most = max(w.most, w.attempts)
	view := r.read(w)
	reads := 1 + len(view.members)
	r.ops += reads
	r.after(time.Duration(reads)*r.cfg.RoundTrip, func() {
		if w.gone {
			w.busy = false
			return
		}
		wait := time.Duration(0)
		if len(w.work) > 0 {
			wait = r.cfg.Revoke
		}
		for tp := range w.work {
			w.stop(tp)
		}
		nodes := len(w.nodes)
		r.ops += nodes
		r.after(wait+time.Duration(nodes)*r.cfg.RoundTrip, func() {
			w.release()
			w.claim(view.share(&w.spec), nil)
		})
	})
}

// release deletes the member's partition nodes.
func (w *watcher) release() {
	for _, tp := range w.nodes {
		if w.r.owners[tp] == w {
			delete(w.r.owners, tp)
		}
	}
	w.nodes = nil
}

// claim acquires the partitions one at a time. Each partition takes one offset
// read and one ZooKeeper node write.
func (w *watcher) claim(share, got []strategy.TopicPartition) {
	r := w.r
	if w.gone {
		w.nodes = got
		w.release()
		w.busy = false
		return
	}
	if len(share) == 0 {
		w.nodes = got
		for _, tp := range got {
			w.start(tp, r.cfg.Assign+r.cfg.Prepare+r.cfg.Start)
		}
		w.done()
		return
	}
	r.ops += 2
	r.after(2*r.cfg.RoundTrip, func() {
		tp := share[0]
		if r.owners[tp] != nil {
			w.nodes = got
			r.ops += len(got)
			w.release()
			w.retry()
			return
		}
		r.owners[tp] = w
		w.claim(share[1:], append(got, tp))
	})
}

// retry schedules another attempt after the backoff, or gives up after
// Config.Retries attempts.
func (w *watcher) retry() {
	if w.attempts >= w.r.cfg.Retries {
		w.failed = true
		w.done()
		return
	}
	w.r.after(w.r.cfg.Backoff, w.attempt)
}

// done ends a rebalance, and begins the next if something has changed meanwhile.
func (w *watcher) done() {
	w.busy = false
	if w.dirty {
		w.dirty = false
		w.notice()
	}
}

// share returns the partitions that m should own. For a topic with P partitions
// and C subscribers, m gets up to ⌈P/C⌉ consecutive partitions.
func (v *version) share(m *strategy.Member) []strategy.TopicPartition {
	if v.readers == nil {
		v.indexReaders()
	}
	self := slices.IndexFunc(v.members, func(other strategy.Member) bool { return other.ID == m.ID })

	// A stale version may have another subscription for m.
	subscribed := make(map[string]bool, len(m.Topics))
	for _, topic := range m.Topics {
		subscribed[topic] = true
	}

	var all []strategy.TopicPartition
	for i := range v.topics {
		t := &v.topics[i]
		readers := v.readers[t.Name]
		if len(readers) == 0 || !subscribed[t.Name] {
			continue
		}

		rank, _ := slices.BinarySearch(readers, int32(self))
		n, at := int32(len(readers)), int32(rank)
		chunk := (t.Partitions + n - 1) / n
		for p := at * chunk; p < min((at+1)*chunk, t.Partitions); p++ {
			all = append(all, strategy.TopicPartition{Topic: t.Name, Partition: p})
		}
	}
	return all
}

func (v *version) indexReaders() {
	v.readers = make(map[string][]int32, len(v.topics))
	for i := range v.members {
		for _, topic := range v.members[i].Topics {
			v.readers[topic] = append(v.readers[topic], int32(i))
		}
	}
}

// unwanted excludes topics without subscribers from the measurement of
// partition downtime.
func (r *registry) unwanted() {
	read := map[string]bool{}
	for _, w := range r.order {
		if w.gone {
			continue
		}
		for _, t := range w.spec.Topics {
			read[t] = true
		}
	}
	r.ledger.read(r.topics, func(topic string) bool { return read[topic] }, r.now)
}
