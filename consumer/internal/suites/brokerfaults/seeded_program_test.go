package brokerfaults_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// TestSeededApplication is like TestSeeded, but the application misbehaves. The
// same invariants hold, except that dead-lettered and deliberately skipped
// records count as handled. The test also checks key order, readiness and
// Close's result. Graceful rebalances must repeat no record, and a hanging
// partition must not block other partitions. Nothing before the group's start
// may be delivered.
func TestSeededApplication(t *testing.T) { playSeeds(t, newProgramRun) }

// A habit is a way in which the application misbehaves. Most habits affect one
// record in forty, and only that record's first delivery.
type habit string

const (
	fails       habit = "fails"
	panics      habit = "panics"
	poisoned    habit = "poisoned" // the handler fails on every attempt
	rejects     habit = "rejects"  // the handler returns a Permanent error
	postpones   habit = "postpones"
	hangs       habit = "hangs"
	exits       habit = "exits"
	losesAck    habit = "losesAck"
	rereads     habit = "rereads" // the handler pauses the partition and seeks to its own record
	seeksPast   habit = "seeksPast"
	seeksBack   habit = "seeksBack"
	commits     habit = "commits" // the handler commits the offset after its record
	changes     habit = "changes" // the application modifies every message and batch
	slowRevoke  habit = "slowRevoke"
	watchesOwn  habit = "watchesOwn" // handlers fail once the context passed to CloseOn ends
	lists       habit = "lists"      // OnAssign lists offsets
	badObserver habit = "badObserver"
)

type policy string

const (
	stopping      policy = "stop"
	retrying      policy = "retry for ever"
	skipping      policy = "retry, then skip"
	deadLettering policy = "retry, then dead-letter"
	sorting       policy = "retry for ever, and dead-letter permanent errors"
)

// A design holds the application's randomly chosen behaviour for one seed.
type design struct {
	Policy  policy
	Prepare habit // how OnPrepare behaves; "" if the application has no OnPrepare
	Habits  []habit
}

// A program is the application that all members of a run execute.
type program struct {
	*run
	design
	seed uint64

	acted     sync.Map // ids of the records on which the application has already misbehaved
	hung      sync.Map // partitions whose handlers hang
	down      atomic.Bool
	downCalls atomic.Int64
	instances sync.Map // maps client names to *instance
	excused   bool     // members may fail the readiness check; only the test's goroutine uses this field
}

const stuckAfter = 15 * time.Second

func newProgramRun(seed int) *run {
	r := &run{random: rand.New(rand.NewPCG(uint64(seed), 2)), endings: map[string]ending{}}
	p := &program{run: r, seed: uint64(seed)}
	r.program = p
	r.settings = settings{
		Quiet: r.oneIn(2), Manual: r.oneIn(3), Eager: r.oneIn(4), NoHandOver: r.oneIn(5),
		API: pick(r, viaRun, viaBatch, viaPoll, viaBatch, viaTransact), Work: pick(r, 0, 20*time.Millisecond),
		From: pick(r, callbacks.FromEarliest, callbacks.FromEarliest, callbacks.FromLatest, callbacks.FromLatest,
			callbacks.FromOffset, callbacks.FromTimestamp),
	}
	r.Clean = r.oneIn(3)
	if r.oneIn(2) {
		r.Protocol, r.Eager = consumer.GroupProtocolConsumer, false
	} else if r.oneIn(2) {
		r.Service = pick(r, sim.Services...)
	}
	if r.oneIn(3) {
		r.API = viaRun
		r.Manual = false
		r.Workers = pick(r, 1, 4, 8, 64)
		r.MaxPending = pick(r, 0, 0, 10)
		r.Deferred = r.oneIn(2)
	}
	r.Revisions = seed%2 == 0
	r.SlowStart = pick(r, 0, 0, 8*time.Second, 40*time.Second)
	p.Policy = pick(r, stopping, retrying, retrying, skipping, deadLettering, sorting)
	r.Manual = r.Manual && r.API != viaTransact
	if r.API == viaPoll || r.API == viaTransact && p.Policy != stopping {
		p.Policy = retrying
	}
	p.Prepare = pick(r, "", "", "returns", hangs, fails, panics, exits)
	p.drawHabits()
	p.drawActions()
	return r
}

func (p *program) drawHabits() {
	handler := p.API == viaRun || p.API == viaBatch || p.API == viaTransact
	mayMove := p.API != viaTransact // it commits whole batches
	givesUp := p.Policy == skipping || p.Policy == deadLettering
	mayFail := p.Policy != stopping || !p.Clean
	for _, h := range []struct {
		habit
		possible bool
	}{
		{fails, mayFail},
		{panics, mayFail && p.API != viaPoll},
		{poisoned, givesUp || p.Policy == retrying && p.API == viaRun && !p.Clean},
		{rejects, givesUp || p.Policy == sorting},
		{lists, true},
		{postpones, p.API != viaPoll},
		{hangs, !p.Clean},
		{exits, !p.Clean && p.API != viaPoll},
		{losesAck, !p.Clean && p.Deferred},
		{rereads, mayMove},
		{seeksPast, !p.Clean && mayMove},
		{seeksBack, !p.Clean && mayMove},
		{commits, mayMove && !p.Clean},
		{changes, true},
		{slowRevoke, !p.Clean},
		{watchesOwn, handler},
		{badObserver, true},
	} {
		if p.oneIn(3) && h.possible {
			p.Habits = append(p.Habits, h.habit)
		}
	}
}

func (p *program) drawActions() {
	all := slices.Clone(cleanActions)
	if !p.Clean {
		all = slices.Concat(actions, []action{{(*run).closeInOutage, 1}})
		if p.API != viaTransact { // a missing ACL ends its Run
			all = append(all, action{(*run).closeWhileRefused, 0})
		}
		// Omit the actions that reuse offsets, because a seek to a reused
		// offset could skip unhandled records.
		if p.seeks() {
			all = slices.DeleteFunc(all, func(a action) bool { return a.is(losingLogs...) })
			all = append(all, action{(*run).rewind, 0})
		}
	}
	all = append(all, action{(*run).pause, 0}, action{(*run).restartGroup, 1}, action{(*run).learnLate, 1})
	all = append(all, action{(*run).pauseAll, 0})
	if p.Protocol == consumer.GroupProtocolConsumer {
		all = append(all, action{(*run).outliveRetention, 2})
	}
	if p.API != viaPoll {
		all = append(all, action{(*run).hangPartitions, 1})
	}
	if p.API != viaPoll && (p.Policy == retrying || p.Policy == sorting) {
		all = append(all, action{(*run).failDownstream, 0})
	}
	for len(p.actions) < 2 {
		p.actions = slices.DeleteFunc(slices.Clone(all), func(a action) bool { return !p.oneIn(2 + a.rarity) })
	}
}

func (p *program) has(habits ...habit) bool {
	return slices.ContainsFunc(habits, func(h habit) bool { return slices.Contains(p.Habits, h) })
}

// seeks reports whether Seek may be called, either by a handler or by the test
// to skip a blocking record.
func (p *program) seeks() bool {
	return p != nil && (p.has(rereads, seeksPast, seeksBack, losesAck) || p.has(poisoned) && p.Policy == retrying)
}

// habitOf returns how the application misbehaves on a record, or "" if it
// behaves well.
func (p *program) habitOf(id sim.RecordID) habit {
	random := rand.New(rand.NewPCG(p.seed, uint64(id)))
	if i := random.IntN(40); i < len(p.Habits) {
		h := p.Habits[i]
		costly := h == hangs || h == exits || p.Policy == stopping && (h == fails || h == panics)
		if !costly || random.IntN(8) == 0 {
			return h
		}
	}
	return ""
}

func (p *program) instanceOf(m *app) *instance {
	i, _ := p.instances.Load(m.Name)
	return i.(*instance)
}

// mayEnd reports whether a member has done something that ends Run.
func (p *program) mayEnd(m *app) bool {
	return p != nil && m != p.reader && p.instanceOf(m).doomed.Load()
}

// operate acts as a human operator: it restarts failed members, and seeks past
// records that block a partition. It also checks that members stay ready in
// runs without faults.
func (p *program) operate() {
	for _, m := range slices.Clone(p.members) {
		i := p.instanceOf(m)
		if m.Ended() && p.mayEnd(m) {
			if _, named := errors.AsType[*consumer.HandlerError](m.Result()); !named && i.mustReport.Load() {
				p.fail("Run hid a failure", "%s returned %v", m.Name, m.Result())
			}
			p.members = slices.DeleteFunc(p.members, func(other *app) bool { return other == m })
			p.join()
			continue
		}
		err := m.consumer.Ready()
		// A batch can keep failing for a long time, because each attempt may
		// fail at a different record.
		batches := p.API == viaBatch || p.API == viaTransact
		failing := batches && (errors.Is(err, errSink) || errors.Is(err, errPoison))
		// Without leader hints, two elections in a row fail a fetch twice.
		misled := p.Service != sim.Kafka && errors.Is(err, sarama.ErrNotLeaderForPartition)
		if p.Clean && err != nil && i.wasReady && !failing && !misled && !p.excused {
			p.fail("not ready without a reason", "%s: %v", m.Name, err)
		}
		// A member that waits in a deploy is ready only while another one proves
		// its revision, and that one may stop.
		waits := p.Revisions && len(m.consumer.Owned()) == 0
		i.wasReady = err == nil && !waits
		for _, s := range m.consumer.Stats().Partitions {
			p.skipBlockers(m, s.Partition, s.Position)
		}
	}
}

// skipBlockers seeks past consecutive records that block the partition,
// starting at the given offset.
func (p *program) skipBlockers(m *app, at strategy.TopicPartition, from int64) {
	blocking, to := &p.instanceOf(m).blocking, from
	ids := map[blocker]any{}
	for ; ; to++ {
		id, blocks := blocking.LoadAndDelete(blocker{at, to})
		if !blocks {
			break
		}
		p.handled.add(id.(sim.RecordID))
		ids[blocker{at, to}] = id
	}
	if to > from && m.consumer.Seek(at, offset(to)) == nil {
		for b, id := range ids { // keep the entries, in case the seek must be repeated
			blocking.Store(b, id)
		}
	}
}

// produceUncommitted appends a record to each partition that is fully handled
// but not fully committed. That triggers a manual commit if the last record was
// skipped or its commit failed.
func (p *program) produceUncommitted() {
	for at, log := range p.Logs() {
		if len(p.unhandled(log, log.End())) == 0 && p.Committed(group, at).Offset < log.End() && !p.isQuiet(at) {
			p.Produce(at, 1)
		}
	}
}

// excuse allows members to fail the readiness check. The returned function
// waits for the members to recover, and then requires readiness again.
func (p *program) excuse() (await func()) {
	p.excused = true
	return func() {
		p.settle()
		p.pass(5 * time.Second)
		p.excused = false
	}
}

func offset(n int64) callbacks.Start { return callbacks.Start{From: callbacks.FromOffset, Offset: n} }

func (p *program) noteCommit(c sim.Commit) {
	if i, ok := p.instances.Load(c.Client); ok {
		i.(*instance).committed.Store(c.Partition, c.After.Offset)
	}
}

func (r *run) ownerOf(p strategy.TopicPartition) *app {
	if i := slices.IndexFunc(r.members, func(m *app) bool { return m.owns(p) }); i >= 0 {
		return r.members[i]
	}
	return nil
}

func (r *run) pause() {
	p, d := pick(r, r.partitions()...), pick(r, time.Millisecond, 5*time.Second)
	if m := r.ownerOf(p); m != nil && m.consumer.Pause(p) == nil {
		r.note("%s pauses %s for %v", m.Name, name(p), d)
		time.AfterFunc(d, func() { m.consumer.Resume(p) })
	}
}

func (r *run) pauseAll() {
	p, d := pick(r, r.partitions()...), pick(r, time.Millisecond, 5*time.Second)
	if m := r.ownerOf(p); m != nil {
		r.note("%s pauses all partitions for %v", m.Name, d)
		m.consumer.PauseAll()
		time.AfterFunc(d, m.consumer.ResumeAll)
	}
}

func (r *run) rewind() {
	p, back := pick(r, r.partitions()...), r.random.Int64N(10)
	if m := r.ownerOf(p); m != nil {
		if to := r.Committed(group, p).Offset - back; to >= 0 {
			r.note("%s seeks %s back to %d", m.Name, name(p), to)
			m.consumer.Seek(p, offset(to))
		}
	}
}

// closeInOutage closes a member that cannot reach its coordinator.
func (r *run) closeInOutage() {
	r.note("the coordinator goes silent")
	r.RefuseSilent()
	r.produceSome()
	r.Isolate(0, true)
	r.pass(time.Second)
	r.leave()
	r.pass(maxShutdown)
	r.Isolate(0, false)
	r.join()
}

// closeWhileRefused closes a member whose commits the coordinator refuses.
func (r *run) closeWhileRefused() {
	r.note("the coordinator refuses commits")
	r.RefuseCommits(int16(sarama.ErrTopicAuthorizationFailed))
	r.produceSome()
	r.pass(time.Second)
	r.leave()
	r.pass(10 * time.Second)
	r.RefuseCommits(0)
	r.join()
}

// hangPartitions makes all handlers of up to two partitions hang. Another
// partition must keep making progress, and the hanging partitions' owners must
// fail the readiness check.
func (r *run) hangPartitions() {
	r.settle()
	r.pass(time.Minute) // let rebalances finish, because workers are reserved only for owned partitions
	parts := r.partitions()
	r.random.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	healthy, hung := parts[0], parts[1:min(len(parts), 3)]
	if r.Workers == 1 {
		return
	}
	defer r.program.excuse()()
	for _, p := range hung {
		r.note("the handlers of %s hang", name(p))
		r.program.hung.Store(p, true)
		r.Produce(p, 80)
		r.pass(time.Second)
	}
	ids := r.Produce(healthy, 5)
	r.await("a healthy partition is blocked", func() error { return r.handled.hasAll(ids) })
	r.await("ready while a handler hangs", func() error { return r.unreadyOwners(hung) })
	r.program.hung.Clear()
}

// failDownstream makes all handler calls fail for a while. The members must
// limit their retries, and must fail the readiness check.
func (r *run) failDownstream() {
	r.settle()
	r.note("all calls fail")
	p, began := r.program, time.Now()
	defer p.excuse()()
	p.downCalls.Store(0)
	p.down.Store(true)
	parts := r.partitions()
	for _, part := range parts {
		r.Produce(part, 60)
	}
	r.await("ready while all calls fail", func() error { return r.unreadyOwners(parts) })
	each := 100 + 10*time.Since(began).Seconds() // allowance per member, for calls in flight and recovery probes
	perPartition := 20
	if r.Deferred { // all records may be in flight before the first one fails
		perPartition += 60
	}
	if calls := p.downCalls.Load(); int(calls) > int(each)*len(r.members)+perPartition*len(parts) {
		r.fail("too many retries", "%d calls in %v", calls, time.Since(began))
	}
	p.down.Store(false)
}

func (r *run) unreadyOwners(parts []strategy.TopicPartition) error {
	for _, p := range parts {
		if m := r.ownerOf(p); m == nil || m.consumer.Ready() == nil {
			return errors.New(name(p) + " has no owner that is not ready")
		} else if n := len(m.consumer.Ready().Error()); n > 8000 {
			r.fail("Ready is too long", "%d bytes", n)
		}
	}
	return nil
}

// await lets time pass until a check succeeds.
func (r *run) await(kind string, check func() error) {
	for began := time.Now(); !r.t.Failed() && check() != nil; r.pass(time.Second) {
		if time.Since(began) > maxRecovery {
			r.fail(kind, "%v", check())
		}
	}
}
