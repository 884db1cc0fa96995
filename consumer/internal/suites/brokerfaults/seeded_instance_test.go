package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// An instance is one group member's copy of the test application.
type instance struct {
	*program
	client  *consumer.Consumer
	running context.Context // ends when the member is cancelled or crashes
	signal  context.Context // ends when the member is closed

	doomed     atomic.Bool // the application has done something that ends Run
	mustReport atomic.Bool // Run must return the application's failure
	wasReady   bool        // only the test's goroutine uses this field
	blocking   sync.Map    // maps a blocker to the id of a record that blocks until a seek skips it
	committed  sync.Map    // this member's committed offsets, by partition

	lock   sync.Mutex
	owned  map[strategy.TopicPartition]bool
	marked map[strategy.TopicPartition]int64 // offsets that a transact handler has finished
	last   map[strategy.TopicPartition]int64 // offsets that shutdown must commit
}

type blocker struct {
	partition strategy.TopicPartition
	offset    int64
}

// A record holds a message's original partition, offset and id, because the
// application may modify the message.
type record struct {
	blocker
	id sim.RecordID
}

func recordsOf(messages ...consumer.Message) (records []record) {
	for _, m := range messages {
		at := strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}
		records = append(records, record{blocker{at, m.Offset}, sim.ID(m.Value)})
	}
	return records
}

func (p *program) startInstance(s setup) *app {
	i := &instance{
		program: p, owned: map[strategy.TopicPartition]bool{},
		marked: map[strategy.TopicPartition]int64{}, last: map[strategy.TopicPartition]int64{},
	}
	cfg := &s.config
	cfg.StuckAfter, cfg.PrepareTimeout = stuckAfter, 5*time.Second
	cfg.Failure = map[policy]consumer.FailurePolicy{
		retrying: {Retries: -1}, skipping: {Retries: 1, Then: consumer.ThenSkip},
		deadLettering: {Retries: 2, DeadLetter: i.deadLetter}, sorting: {Retries: -1, DeadLetter: i.deadLetter},
	}[p.Policy]
	cfg.Workers = p.Workers
	if p.Workers > 0 {
		cfg.Parallel = consumer.Parallel{MaxPending: p.MaxPending, Key: func(m *consumer.Message) []byte {
			defer i.change(m)
			return p.key(sim.ID(m.Value))
		}}
	}
	funcs := callbacks.Funcs{OnAssign: i.assigned, OnRevoke: i.revoked, OnLost: i.lost}
	if p.Prepare != "" {
		funcs.OnPrepare = i.prepare
	}
	cfg.Callbacks = funcs
	if p.has(badObserver) {
		var events atomic.Int64
		cfg.Observer = consumer.ObserverFunc(func(consumer.Event) {
			misbehave(map[int64]habit{3: panics, 7: exits}[events.Add(1)%10])
		})
	}
	signal, raise := context.WithCancel(context.Background())
	s.serve = func(ctx context.Context, a *app) error {
		defer raise()
		i.client = a.consumer
		i.running = ctx
		i.signal = signal
		p.instances.Store(a.Name, i)
		a.consumer.CloseOn(signal, nil)
		err := i.serve(ctx, a)
		i.checkEnd(a, err)
		return err
	}
	a := p.start(s)
	a.close = func() error { raise(); return nil }
	return a
}

// key gives a third of the records the same key, and spreads the rest over 97
// keys.
func (p *program) key(id sim.RecordID) []byte {
	if p.Workers == 0 || id%3 == 0 {
		return []byte("hot")
	}
	return fmt.Append(nil, id%97)
}

func misbehave(h habit) {
	switch h { //nolint:exhaustive // the others return
	case panics:
		panic(errSink)
	case exits:
		runtime.Goexit()
	}
}

func (i *instance) serve(ctx context.Context, a *app) error {
	switch i.API { //nolint:exhaustive // the rest is Run
	case viaBatch:
		return i.client.RunBatches(ctx, i.handleBatch)
	case viaTransact:
		return a.transact(ctx, i.handleBatch)
	case viaPoll:
		return i.poll(ctx)
	}
	return i.client.Run(ctx, i.handleRecord)
}

func (i *instance) handleRecord(ctx context.Context, m *consumer.Message) error {
	records := recordsOf(*m)
	ack := func(error) {}
	deferred := i.Deferred && records[0].id%4 != 0 && !slices.Contains(inHandler, i.habitOf(records[0].id))
	if deferred {
		ack = m.Defer()
	}
	commit := m.Commit
	i.change(m)
	if !deferred {
		return i.process(ctx, records, commit)
	}
	if r := records[0]; i.habitOf(r.id) == losesAck && i.first(r) {
		i.blocking.Store(r.blocker, r.id)
		return nil
	}
	go func() { ack(i.process(ctx, records, commit)) }()
	return nil
}

// inHandler lists the misbehaviours that must run on the handler's goroutine,
// because they have a different effect elsewhere.
var inHandler = []habit{panics, exits, seeksPast, seeksBack}

func (i *instance) handleBatch(ctx context.Context, b *consumer.Batch) error {
	records := recordsOf(b.Messages...)
	i.changeBatch(b)
	err := i.process(ctx, records, b.Commit)
	if err == nil && ctx.Err() == nil && i.API == viaTransact {
		i.mark(records[len(records)-1])
	}
	return err
}

func (i *instance) mark(r record) {
	i.lock.Lock()
	defer i.lock.Unlock()
	i.marked[r.partition] = r.offset + 1
}

func (i *instance) poll(ctx context.Context) error {
	for ctx.Err() == nil {
		batches, err := i.client.Poll(ctx, 20)
		if err != nil {
			break
		}
		var records []record
		for _, b := range batches {
			records = append(records, recordsOf(b.Messages...)...)
			i.changeBatch(b)
		}
		err = i.process(ctx, records, func(ctx context.Context) error {
			for _, b := range batches {
				b.Commit(ctx)
			}
			return nil
		})
		if err != nil || i.seeks() && i.handled.hasAll(idsOf(records)) != nil {
			i.client.GiveBack()
		}
	}
	i.client.GiveBack()
	return i.client.Close()
}

func idsOf(records []record) (ids []sim.RecordID) {
	for _, r := range records {
		ids = append(ids, r.id)
	}
	return ids
}

func (i *instance) change(m *consumer.Message) {
	if i.has(changes) {
		clear(m.Value)
		m.Topic = "changed"
		m.Offset *= int64(m.Partition%2) * 2
		m.Partition = 99
		m.Value = nil
	}
}

func (i *instance) changeBatch(b *consumer.Batch) {
	if i.has(changes) {
		slices.Reverse(b.Messages)
		b.Messages = slices.DeleteFunc(b.Messages, func(m consumer.Message) bool { return m.Offset%3 == 0 })
		for n := range b.Messages {
			i.change(&b.Messages[n])
		}
	}
}

// first returns true only on its first call for a record, so that the
// application misbehaves once per record.
func (i *instance) first(r record) bool {
	_, before := i.acted.LoadOrStore(r.id, true)
	return !before
}

var errPoison = errors.New("the record is malformed")

// process handles all of the records or none.
func (i *instance) process(ctx context.Context, records []record, commit func(context.Context) error) error {
	i.checkDelivery(records)
	if err := i.work(ctx, records[0]); err != nil {
		return err
	}
	for n, r := range records {
		if done, err := i.act(ctx, r, n == 0, len(records) == 1); done {
			return err
		}
	}
	for _, r := range records {
		i.handled.add(r.id)
	}
	if r := records[len(records)-1]; i.habitOf(r.id) == commits {
		i.client.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{r.partition: {Offset: r.offset + 1}})
	}
	if i.Manual && commit != nil {
		commit(ctx) // if this commit fails, a later record's commit covers it
	}
	return nil
}

// work simulates a slow call to a downstream service. It fails if the service
// is down or a context has ended.
func (i *instance) work(ctx context.Context, r record) error {
	if i.has(watchesOwn) && i.signal.Err() != nil {
		return fmt.Errorf("the database is closed: %v", i.signal.Err()) //nolint:errorlint // as many drivers do
	}
	for _, hung := i.hung.Load(r.partition); hung; _, hung = i.hung.Load(r.partition) {
		if err := i.sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	if i.down.Load() {
		i.downCalls.Add(1)
		return fmt.Errorf("offset %d: %w", r.offset, errSink)
	}
	return i.sleep(ctx, i.Work*time.Duration(1+r.id%5))
}

func (i *instance) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-i.running.Done():
		return i.running.Err()
	}
}

// act performs the misbehaviour chosen for a record, and reports whether the
// handler should return.
func (i *instance) act(ctx context.Context, r record, leading, alone bool) (done bool, err error) {
	switch h := i.habitOf(r.id); {
	case h == poisoned || h == rejects:
		if i.Policy == skipping && alone {
			i.skipOnPurpose(r)
		} else if i.Policy == retrying {
			i.blocking.Store(r.blocker, r.id)
		}
		if h == rejects {
			return true, permanent(errPoison)
		}
		return true, errPoison
	case h == "", (h == rereads || h == seeksPast) && !leading, h == losesAck, !i.first(r):
		return false, nil
	case h == fails, h == panics, h == exits:
		if h == exits || i.Policy == stopping {
			i.doomed.Store(true)
			i.mustReport.Store(ctx.Err() == nil)
		}
		i.note("offset %d of %s %s", r.offset, name(r.partition), h)
		misbehave(h)
		return true, errSink
	case h == postpones:
		return true, notBefore(time.Now().Add(2 * time.Second))
	case h == hangs:
		if r.id%2 == 0 {
			ctx = context.WithoutCancel(ctx)
		}
		err := i.sleep(ctx, stuckAfter+5*time.Second)
		return err != nil, err
	case h == rereads, h == seeksPast, h == seeksBack:
		return true, i.seek(h, r)
	}
	return false, nil
}

// skipOnPurpose counts a record as handled, once.
func (i *instance) skipOnPurpose(r record) {
	if i.first(r) {
		i.handled.add(r.id)
	}
}

func (i *instance) seek(h habit, r record) error {
	i.note("offset %d of %s %s", r.offset, name(r.partition), h)
	switch h { //nolint:exhaustive // the rest is rereads
	case seeksPast:
		i.handled.add(r.id)
		return i.client.Seek(r.partition, offset(r.offset+1))
	case seeksBack:
		if i.API != viaRun { // seek to the log start, because the batch may have earlier unhandled records
			return i.client.Seek(r.partition, callbacks.Start{From: callbacks.FromEarliest})
		}
		return i.client.Seek(r.partition, offset(max(0, r.offset-5)))
	}
	time.AfterFunc(time.Second, func() { i.client.Resume(r.partition) })
	return errors.Join(i.client.Pause(r.partition), i.client.Seek(r.partition, offset(r.offset)))
}

func (i *instance) deadLetter(_ context.Context, m *consumer.Message, err error) error {
	r := recordsOf(*m)[0]
	if h := i.habitOf(r.id); h != poisoned && h != rejects {
		i.fail("good record dead-lettered", "offset %d of %s: %v", r.offset, name(r.partition), err)
	}
	i.checkDelivery([]record{r})
	i.change(m)
	i.handled.add(r.id)
	return nil
}

// checkDelivery checks that records arrive unmodified, and only after earlier
// records with the same key have finished. In a run without faults, it also
// checks that no record is repeated.
func (i *instance) checkDelivery(records []record) {
	logs := i.Logs()
	for n, r := range records {
		log, exists := logs[r.partition]
		if r.id == 0 || r.partition.Topic == "changed" {
			i.fail("record changed", "got %+v", r)
		}
		if !exists || r.offset >= log.End() || log.Records[r.offset] != r.id {
			continue // the record was lost to a truncation or a topic deletion
		}
		i.checkStart(r)
		h := i.habitOf(r.id)
		replays := i.Deferred && i.has(rereads) // a seek from another goroutine may redeliver all later records
		if i.Clean && !replays && h != poisoned && h != rejects && i.handled.hasAll([]sim.RecordID{r.id}) == nil {
			i.fail("record repeated in a clean change", "offset %d of %s", r.offset, name(r.partition))
		}
		if n > 0 && records[n-1].partition == r.partition {
			continue
		}
		for _, earlier := range i.unhandled(log, r.offset) {
			if slices.Equal(i.key(log.Records[earlier]), i.key(r.id)) {
				i.fail("key order", "offset %d of %s began before %d had finished",
					r.offset, name(r.partition), earlier)
			}
		}
	}
}

func (i *instance) prepare(ctx context.Context, _ *callbacks.Preparation) error {
	misbehave(i.Prepare)
	switch i.Prepare { //nolint:exhaustive // the rest returns
	case hangs:
		<-ctx.Done()
	case fails:
		return errSink
	}
	return nil
}

// listOffsets checks that each added partition gets an offset or an error.
func (i *instance) listOffsets(ctx context.Context, a *callbacks.Assignment) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	ends, err := a.ListOffsets(ctx, latest)
	for p := range callbacks.Each(a.Added) {
		end, listed := ends[p]
		failed := err != nil && strings.Contains(err.Error(), " of "+name(p)+": ")
		if listed == failed || end < 0 {
			i.fail("wrong list of offsets", "%v, %v; want an offset or an error for %s", ends, err, name(p))
		}
	}
}

func (i *instance) assigned(ctx context.Context, a *callbacks.Assignment) error {
	if i.has(lists) {
		i.listOffsets(ctx, a)
	}
	i.lock.Lock()
	defer i.lock.Unlock()
	for p := range callbacks.Each(a.Added) {
		i.owned[p] = true
		delete(i.marked, p)
	}
	return nil
}

func (i *instance) revoked(ctx context.Context, r *callbacks.Revocation) error {
	closing := i.signal.Err() != nil
	i.lock.Lock()
	for p := range callbacks.Each(r.Removed) {
		delete(i.owned, p)
		next := i.marked[p]
		if i.API != viaTransact { // a truncation moves its position, but causes no transaction
			next = max(next, r.Positions[p])
		}
		if closing && next > 0 {
			i.last[p] = next
		}
	}
	i.lock.Unlock()
	if closing && i.has(slowRevoke) {
		<-ctx.Done()
		return ctx.Err()
	}
	return nil
}

func (i *instance) lost(_ context.Context, l *callbacks.Loss) error {
	i.lock.Lock()
	defer i.lock.Unlock()
	for p := range callbacks.Each(l.Removed) {
		delete(i.owned, p)
	}
	return nil
}

// checkEnd checks Run's result. Run may return nil only after a complete
// shutdown, and an error only if the test caused a failure.
func (i *instance) checkEnd(a *app, err error) {
	if err != nil {
		if i.Clean && i.running.Err() == nil && (i.Policy != stopping || !i.has(watchesOwn)) {
			i.fail("clean shutdown failed", "%s: %v", a.Name, err)
		}
		return
	}
	i.lock.Lock()
	defer i.lock.Unlock()
	for p := range i.owned {
		i.fail("callback skipped", "%s ended without OnRevoke or OnLost for %s", a.Name, name(p))
	}
	for p, want := range i.last {
		if got, _ := i.committed.Load(p); !i.Manual && !i.seeks() && (got == nil || got.(int64) < want) {
			i.fail("Close hid a failed commit", "%s had to commit %d for %s, and committed %v",
				a.Name, want, name(p), got)
		}
	}
}
