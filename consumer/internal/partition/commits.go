package partition

import (
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// With parallel handlers, records finish out of order. A commit's offset is
// then the first unfinished record, and its metadata lists the later records
// that are finished. t.unordered holds such workers.
//
// opts.Guard tracks all commits other than stored starts, so that storing a
// start offset never overwrites one of them.

// A Commit is an offset to send to the coordinator.
type Commit struct {
	wire.Offset
	Rewind bool // the commit follows a seek, so it may lower the committed offset
	// Amend means that the metadata has changed, so the commit must be sent
	// even if its offset is already stored. Amend is never set if a commit of a
	// higher offset was requested earlier.
	Amend  bool
	Worker *Worker // the partition's worker; set only for an automatic commit

	covered offsetrule.Position // see [offsetrule.Renewal]
}

// Epochs holds each partition's seek epoch, a counter of its seeks, at the time
// when an offset was chosen for a commit.
type Epochs map[strategy.TopicPartition]uint64

// Epochs returns the current seek epochs of the offsets' partitions.
func (t *Table) Epochs(offsets map[strategy.TopicPartition]callbacks.Offset) Epochs {
	t.mu.Lock()
	defer t.mu.Unlock()
	epochs := make(Epochs, len(offsets))
	for p := range offsets {
		if e := t.entries[p]; e != nil {
			epochs[p] = e.epoch
		}
	}
	return epochs
}

// Epoch returns a partition's current seek epoch.
func (t *Table) Epoch(p strategy.TopicPartition) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.entries[p]; e != nil {
		return e.epoch
	}
	return 0
}

// Check validates an offset that the application commits, and returns the
// offset to send.
func (t *Table) Check(p strategy.TopicPartition, o callbacks.Offset) (wire.Offset, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkLocked(p, o)
}

// checkLocked is Check for a caller that holds t.mu.
func (t *Table) checkLocked(p strategy.TopicPartition, o callbacks.Offset) (wire.Offset, error) {
	// A handler that did not return in time was abandoned, and its partition
	// may have another owner by now. Once the member has a new worker for the
	// partition, the commit may be that worker's.
	if e := t.entries[p]; e != nil && e.abandoned != nil && (e.worker == nil || e.worker == e.abandoned) {
		return wire.Offset{}, callbacks.ErrNotOwned
	}
	// With parallel handlers, records before the offset may be unfinished.
	if w := t.unordered[p]; w != nil {
		var err error
		o.Offset, err = w.limitCommit(o.Offset)
		if err != nil {
			return wire.Offset{}, err
		}
	}
	return t.opts.Positions.Admit(p, o)
}

// Admit turns the application's offsets into sorted commits, and returns an
// error for each offset that it rejects. It rejects an offset chosen before the
// latest seek, because committing it would undo the seek. Call Admit on the
// event loop.
func (t *Table) Admit(
	offsets map[strategy.TopicPartition]callbacks.Offset, epochs Epochs,
) (list []Commit, refused map[strategy.TopicPartition]error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	refused = map[strategy.TopicPartition]error{}
	for p, asked := range offsets {
		o, err := t.checkLocked(p, asked)
		if e := t.entries[p]; err == nil && e != nil && e.epoch != epochs[p] {
			err = ErrSeeked
		}
		if err != nil {
			refused[p] = err
			continue
		}

		c := Commit{Offset: o, Rewind: t.takeRewind(p)}
		if w := t.unordered[p]; w != nil {
			c.Metadata = t.withFinished(w, o)
		}
		if e := t.entries[p]; e != nil && e.owned {
			// Record the offset, so that no automatic commit overwrites it with
			// a lower one just to update the metadata. covered lets Renewable
			// tell whether records were delivered after this commit.
			e.commits.request(c)
			c.covered = offsetrule.Position{Epoch: e.epoch, Next: o.Offset}
			if c.Rewind && e.worker != nil {
				e.worker.AutoCommitted = NoOffset // resend the automatic commit, which this commit may overwrite
			}
		}
		list = append(list, c)
	}

	slices.SortFunc(list, func(a, b Commit) int { return a.Compare(b.TopicPartition) })
	return list, refused
}

// withFinished returns the metadata for the application's commit of a partition
// with parallel handlers. The commit replaces the automatic one of the same
// offset, so it must list the finished records too. The caller must hold t.mu.
// For another offset it lists none, as the ranges count from the automatic one.
func (t *Table) withFinished(w *Worker, o wire.Offset) string {
	automatic, set, ok := w.due()
	if !ok || automatic.Offset != o.Offset {
		return o.Metadata
	}
	metadata, _ := set.Encode(o.Metadata, t.metadataLimit)
	return metadata
}

// Due returns the workers' automatic commits. It omits commits that were
// already sent, except for the final commit (last is true). Call it on the
// event loop.
func (t *Table) Due(workers []*Worker, last bool) (list []Commit) {
	t.mu.Lock() // no seek may happen between reading an offset and reading its Rewind flag
	defer t.mu.Unlock()
	for _, w := range workers {
		o, set, ok := w.due()
		if !ok {
			continue
		}

		c := Commit{Offset: o, Rewind: t.takeRewind(w.At), Worker: w}
		if e := t.entries[w.At]; w.parallel != nil && e != nil && e.owned {
			// complete is false if the size limit has cut off finished records.
			// The next owner repeats those that the last commit omits.
			var complete bool
			c.Metadata, complete = set.Encode(e.commits.metadataFor(o.Offset), t.metadataLimit)
			if last && !complete {
				t.opts.Log.Warn("finished offsets do not fit in the commit's metadata; records will be repeated",
					"partition", Name(w.At), "limit", t.metadataLimit)
			}
			e.commits.request(c)

			// autoMetadata was last sent, and autoStored last confirmed. The
			// last commit cannot rely on one in flight, which may yet be
			// refused.
			changed := c.Metadata != w.autoMetadata || last && c.Metadata != w.autoStored
			// An amendment stores new metadata, even for an unchanged offset.
			// It overwrites the stored offset, so it must not follow a commit
			// of a higher one. requested is the highest offset sent, plus one.
			c.Amend = (changed || w.AutoCommitted == NoOffset) && o.Offset+1 == e.commits.requested
		}

		if c.Rewind || c.Amend || last || o.Offset != w.AutoCommitted {
			w.AutoCommitted, w.autoMetadata = o.Offset, c.Metadata
			list = append(list, c)
		}
	}
	return list
}

// takeRewind returns and clears the flag that lets a commit lower the offset.
// The caller must hold t.mu.
func (t *Table) takeRewind(p strategy.TopicPartition) (rewind bool) {
	if e := t.entries[p]; e != nil {
		rewind, e.rewind = e.rewind, false
	}
	return rewind
}

// TrustCommits records that the application commits through the member.
func (t *Table) TrustCommits() { t.opts.Guard.Trust() }

// Sending records that commits are being sent. Call Settle for each afterwards.
func (t *Table) Sending(list []Commit) {
	for _, c := range list {
		t.opts.Guard.BeginCommit(c.TopicPartition)
	}
}

// Settle records the coordinator's response to a commit. If the partition is
// still owned, it calls whileOwned with the lock held. Call it on the event
// loop.
func (t *Table) Settle(c Commit, ok bool, whileOwned func()) {
	defer t.opts.Guard.EndCommit(c.TopicPartition)
	// The partition has an offset now, which no start may replace. A negative
	// offset stands for none.
	if ok && c.Offset.Offset >= 0 {
		t.opts.Starts.Committed(c.Offset)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[c.TopicPartition]
	if e == nil {
		return
	}

	if e.owned {
		whileOwned()
		if ok {
			e.commits.store(c)
			e.known.store(c)
		}
	}

	// Due compares the last commit's metadata with this.
	if ok && c.Worker != nil {
		c.Worker.autoStored = c.Metadata
	}

	if !ok {
		e.rewind = e.rewind || c.Rewind // let the next commit lower the offset instead
		// Have Due send the offset again, unless it has sent another since.
		if c.Worker != nil && c.Worker.AutoCommitted == c.Offset.Offset {
			c.Worker.AutoCommitted = NoOffset
		}
	} else if w := e.worker; w != nil && (c.Rewind || c.Offset.Offset >= w.Committed.Load()) {
		// Only a rewind lowers the group's offset. The member does not send any
		// other lower commit, although it reports success.
		w.Committed.Store(max(NoOffset, c.Offset.Offset))
		t.opts.Positions.Store(c.Offset)
	}
}

// A knownOffset is the group's offset of an owned partition, as far as the
// member has seen its commits. Table.mu guards it. A renewal commits this
// offset again, so that Kafka does not let it expire.
type knownOffset struct {
	wire.Offset
	exists  bool
	covered offsetrule.Position // see [offsetrule.Renewal]
}

// inheritOffset records what an earlier owner has committed, if anything. A
// commit that the member has stored meanwhile, as in OnAssign, is newer.
func (e *entry) inheritOffset(offset int64, leaderEpoch int32, metadata string, exists bool) {
	if !e.known.exists {
		o := wire.Offset{Offset: offset, LeaderEpoch: leaderEpoch, Metadata: metadata}
		e.known = knownOffset{Offset: o, exists: exists, covered: offsetrule.Position{Epoch: e.epoch, Next: NoOffset}}
	}
}

// store records a successful commit, unless a higher offset is stored.
func (k *knownOffset) store(c Commit) {
	if k.exists && !c.Rewind && c.Offset.Offset < k.Offset.Offset {
		return
	}
	k.Offset, k.exists = c.Offset, true
	// Only the application's own commit says which deliveries it has covered.
	if c.Worker == nil {
		k.covered = c.covered
	}
}

// Known returns the group's offsets of the workers' partitions, as far as the
// member knows them. The others are NoOffset.
func (t *Table) Known(workers []*Worker) (list []wire.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range workers {
		list = append(list, t.knownLocked(w))
	}
	return list
}

// knownLocked returns the group's offset of a worker's partition: the last
// commit, or else the stored start. It is NoOffset if the worker no longer owns
// the partition, as another member may have committed since. The caller must
// hold t.mu.
func (t *Table) knownLocked(w *Worker) wire.Offset {
	o := wire.Offset{Offset: NoOffset}
	switch e := t.entries[w.At]; {
	case e == nil || e.worker != w:
	case e.known.exists:
		o = e.known.Offset
	default:
		start, stored := t.opts.Starts.StoredStart(w.At)
		if stored && start.Offset == w.began() { // otherwise it is left from an earlier ownership
			o = start
		}
	}
	o.TopicPartition, o.TopicID = w.At, w.TopicID()
	return o
}

// Renewable returns the known offsets that can be committed again without
// undoing a transaction of the application's own producer, which the member
// cannot see. [offsetrule.Renewal] has the rules. last says that the workers
// have stopped.
func (t *Table) Renewable(workers []*Worker, last bool) (list []wire.Offset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range workers {
		e := t.entries[w.At]
		if e == nil {
			continue
		}

		o := t.knownLocked(w)
		renewal := offsetrule.Renewal{
			Offset:    o.Offset,
			Covered:   e.known.covered,
			Sought:    w.fetchStart(),
			Delivered: offsetrule.Position{Epoch: e.epoch, Next: t.opts.Positions.delivered(w.At)},
			Transacts: t.opts.Guard.Transacts(),
			Trusted:   t.opts.Guard.Trusts(),
			Manual:    t.opts.ManualCommits || t.opts.Marks,
			Stopped:   last,
		}
		if renewal.IsSafe() {
			list = append(list, o)
		}
	}
	return list
}

// fetchStart returns the offset at which the current fetch began, which after a
// seek is its target. It is NoOffset until a broker has resolved it, and while
// a seek is pending.
func (w *Worker) fetchStart() int64 {
	f, _ := w.CurrentFetch()
	if f == nil {
		return NoOffset
	}
	first, known := f.Start()
	if !known {
		return NoOffset
	}
	return first.Offset
}

// IsMissing reports whether the worker's fetch has found its topic deleted or
// recreated. The member may need seconds to confirm that.
func (w *Worker) IsMissing() bool {
	f, _ := w.CurrentFetch()
	return f != nil && f.State().Missing
}
