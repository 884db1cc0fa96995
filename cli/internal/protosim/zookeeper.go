package protosim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A registry is a group of consumers of Kafka 0.8, which share nothing but a tree of nodes in ZooKeeper: one for each member, with its topics, and one for
// each partition that is owned. Every change is told to every member, after a while of its own. Whoever is told reads who is there, stops, gives up
// its nodes, computes its own share, and claims it node by node. Where one is still another's it undoes all, waits, and tries again, some times;
// then it gives up, and owns nothing until something else changes. Nobody knows whether the others have succeeded, or what they have read.
//
// Left out are offsets, which are stored with the nodes, and brokers that come and go, which rebalance a group as members do.
type registry struct {
	clock
	cfg    Config
	rng    *rand.Rand
	ledger *ledger

	topics   []strategy.Topic
	members  map[string]*watcher
	order    []*watcher
	versions []version // of who is there, oldest first
	owners   map[strategy.TopicPartition]*watcher

	ops    int
	events int // that are on their way to members
}

// A version is who was there from some time on.
type version struct {
	since   time.Duration
	members []strategy.Member // in order of their ids
	topics  []strategy.Topic
}

// A watcher is a member.
type watcher struct {
	worker
	r     *registry
	facts strategy.Member

	since      time.Duration // it is there
	busy, told bool          // it rebalances; something has changed since
	attempts   int           // of this rebalance
	most       int           // attempts that a rebalance took since the change
	failed     bool          // it has given up
	gone       bool
	nodes      []strategy.TopicPartition // that it owns
}

func newRegistry(cfg Config, topics []strategy.Topic) *registry {
	r := &registry{cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 2)), ledger: newLedger(), members: map[string]*watcher{}, owners: map[strategy.TopicPartition]*watcher{}}
	r.ledger.become(nil, topics, 0)
	r.topics = topics
	r.versions = []version{{topics: topics}}
	return r
}

// apply implements simulator.
func (r *registry) apply(ctx context.Context, change *Change) (Cost, error) {
	if err := change.check(func(id string) bool { return r.members[id] != nil }); err != nil {
		return Cost{}, err
	}
	if len(r.order) > 0 || !change.claims() {
		return r.enact(ctx, change)
	}
	// A group that is running: members have the only shares that they can have here, and it is a further rebalance that costs something.
	if _, err := r.enact(ctx, change); err != nil {
		return Cost{}, err
	}
	return r.enact(ctx, &Change{Topics: r.topics})
}

// enact has a change happen and lets time pass until the group has settled.
func (r *registry) enact(ctx context.Context, change *Change) (Cost, error) {
	r.now += rest
	var cost Cost
	r.ledger.account(&cost, r.now)
	cost, began := Cost{}, r.now
	r.ops = 0
	for _, w := range r.order {
		w.most, w.failed = 0, false
	}
	r.happen(change)
	for n := 0; r.events > 0 || slices.ContainsFunc(r.order, func(w *watcher) bool { return w.busy || w.begins > 0 }); n++ {
		if n&1023 == 0 && ctx.Err() != nil {
			return cost, ctx.Err()
		}
		if n > maxEvents*(len(r.order)+1) || !r.next(r.now+24*time.Hour) {
			return cost, fmt.Errorf("%w: %d events are pending after %v", ErrUnsettled, r.events, r.now-began)
		}
	}
	cost.Settle, cost.Requests = r.now-began, r.ops
	for _, w := range r.order {
		cost.Rounds = max(cost.Rounds, w.most)
		if w.failed {
			cost.GaveUp++
		}
	}
	r.ledger.account(&cost, r.now)
	cost.Orphaned = len(r.ledger.orphans())
	return cost, nil
}

// rest is the time between two changes, in which everybody sees what there is.
const rest = time.Minute

// happen has all of a change happen.
func (r *registry) happen(change *Change) {
	if change.Topics != nil {
		r.ledger.become(r.topics, change.Topics, r.now)
		r.topics = change.Topics
	}
	for _, id := range change.Crash {
		w := r.members[id]
		w.gone = true
		w.end()
		r.events++
		r.after(r.cfg.Session, func() {
			r.events--
			r.remove(w)
		})
	}
	for _, id := range change.Leave {
		w := r.members[id]
		w.gone, w.leaves = true, true
		w.end()
		r.events++
		r.after(r.cfg.Revoke+r.cfg.RoundTrip*time.Duration(len(w.nodes)+1), func() {
			r.events--
			r.ops += len(w.nodes) + 1
			r.remove(w)
		})
	}
	for i := range change.Set {
		r.members[change.Set[i].ID].facts = change.Set[i]
	}
	for i := range change.Join {
		w := &watcher{worker: newWorker(&r.clock, r.ledger, change.Join[i].ID), r: r, facts: change.Join[i], since: r.now}
		r.members[w.member] = w
		r.order = append(r.order, w)
		r.ops++
	}
	r.unwanted()
	if change.Topics != nil || len(change.Set) > 0 || len(change.Join) > 0 {
		r.changed()
	}
}

// remove takes a member and its nodes out of the tree.
func (r *registry) remove(w *watcher) {
	if r.members[w.member] == w {
		delete(r.members, w.member)
	}
	r.order = slices.DeleteFunc(r.order, func(x *watcher) bool { return x == w })
	w.give()
	r.changed()
}

// changed keeps who is there now, and has every member told, each after a while of its own.
func (r *registry) changed() {
	v := version{since: r.now, topics: r.topics}
	for _, w := range r.order {
		if !w.gone {
			v.members = append(v.members, w.facts)
		}
	}
	slices.SortFunc(v.members, func(a, b strategy.Member) int { return a.Compare(&b) })
	r.versions = append(r.versions, v)
	if old := len(r.versions) - 1000; old > 0 {
		r.versions = r.versions[old:]
	}
	for _, w := range r.order {
		if w.gone {
			continue
		}
		r.events++
		wait := r.cfg.RoundTrip
		if len(w.nodes) > 0 || w.busy || w.most > 0 || w.failed { // who has just come looks by itself
			wait += time.Duration(r.rng.ExpFloat64() * float64(r.cfg.Watch))
		}
		r.after(wait, func() {
			r.events--
			w.notice()
		})
	}
}

// read returns who is there as a member sees it: perhaps as it was a little earlier, but not before the member's own node was there.
func (r *registry) read(w *watcher) version {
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

// notice begins a rebalance, or has one follow that is under way.
func (w *watcher) notice() {
	switch {
	case w.gone:
	case w.busy:
		w.told = true
	default:
		w.busy, w.failed, w.attempts = true, false, 0
		w.attempt()
	}
}

// attempt reads, stops, gives up, and claims.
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
			w.give()
			w.claim(view.share(&w.facts), nil)
		})
	})
}

// give gives up all nodes.
func (w *watcher) give() {
	for _, tp := range w.nodes {
		if w.r.owners[tp] == w {
			delete(w.r.owners, tp)
		}
	}
	w.nodes = nil
}

// claim claims one node after another: a read of the offset and a write each.
func (w *watcher) claim(share, got []strategy.TopicPartition) {
	r := w.r
	if w.gone {
		w.nodes = got
		w.give()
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
			w.give()
			w.retry()
			return
		}
		r.owners[tp] = w
		w.claim(share[1:], append(got, tp))
	})
}

// retry tries again in a while, or gives up.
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
	if w.told {
		w.told = false
		w.notice()
	}
}

// share is what a member computes to be its own: of each topic, ⌈P/C⌉ partitions in a row.
func (v *version) share(m *strategy.Member) []strategy.TopicPartition {
	var all []strategy.TopicPartition
	for i := range v.topics {
		t := &v.topics[i]
		if !slices.Contains(m.Topics, t.Name) {
			continue
		}
		n, at := int32(0), int32(-1)
		for k := range v.members {
			if v.members[k].ID == m.ID {
				at = n
			}
			if slices.Contains(v.members[k].Topics, t.Name) {
				n++
			}
		}
		chunk := (t.Partitions + n - 1) / n
		for p := at * chunk; p < min((at+1)*chunk, t.Partitions); p++ {
			all = append(all, strategy.TopicPartition{Topic: t.Name, Partition: p})
		}
	}
	return all
}

// unwanted has nobody miss partitions that no member reads.
func (r *registry) unwanted() {
	read := map[string]bool{}
	for _, w := range r.order {
		if w.gone {
			continue
		}
		for _, t := range w.facts.Topics {
			read[t] = true
		}
	}
	r.ledger.read(r.topics, func(topic string) bool { return read[topic] }, r.now)
}

// owned implements simulator.
func (r *registry) owned() []strategy.Member {
	var list []strategy.Member
	for _, w := range r.order {
		m := w.facts
		nodes := slices.Clone(w.nodes)
		slices.SortFunc(nodes, strategy.TopicPartition.Compare)
		m.Owned = strategy.ByTopic(nodes)
		list = append(list, m)
	}
	slices.SortFunc(list, func(a, b strategy.Member) int { return a.Compare(&b) })
	return list
}
