package brokerfaults_test

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A sweepOwnership lasts from a partition's OnAssign to its OnRevoke or OnLost.
type sweepOwnership struct {
	last map[byte]int64 // the offset that was delivered last, by key
	lost bool
}

func (r *sweepRun) assigned(p *sweepProcess, added []strategy.TopicPartitions) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.dead {
		return
	}
	r.note("%s gets %v", p.name, added)
	for at := range callbacks.Each(added) {
		partition := r.partition(at)
		if partition.owner != nil {
			v := r.violate(oneOwner, at, "%s gets %s while %s has it, want one owner",
				p.name, name(at), partition.owner.name)
			v.former = partition.owner
		}
		partition.owner = p
		p.owned[at] = &sweepOwnership{last: map[byte]int64{}}
		if p == r.struckSender && time.Since(r.struck) < r.fault.Delay {
			partition.gainedInFault = true
		}
	}
}

// released notes a revocation, or a loss if there is a reason.
func (r *sweepRun) released(p *sweepProcess, removed []strategy.TopicPartitions, loss callbacks.LossReason) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.dead {
		return
	}
	r.note("%s gives up %v %s", p.name, removed, loss)
	for at := range callbacks.Each(removed) {
		if r.partition(at).owner == p {
			r.partition(at).owner = nil
		}
		if loss != "" {
			r.noteLoss(p, at, loss)
		}
		delete(p.owned, at)
	}
}

// mayLose reports whether the fault justifies a loss. Only its sender may have
// one, and never for a refusal. The caller holds the mutex.
func (r *sweepRun) mayLose(p *sweepProcess, reason callbacks.LossReason) bool {
	if p != r.struckSender || r.fault.Refuse {
		return false
	}
	// The sender may miss an assignment, or its stale request may replace one.
	outrun := slices.Contains([]kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.ConsumerGroupHeartbeat}, r.struckKey)
	switch reason {
	case callbacks.LossOutrun:
		return outrun
	case callbacks.LossFailed: // its last transaction is fenced, or times out
		return r.mode == modeTransact && (outrun || r.fault.Silence || r.fault.Delay > requestTimeout)
	default:
		return false
	}
}

// noteLoss lets the records that a process has handled of a partition repeat.
// The caller holds the mutex.
func (r *sweepRun) noteLoss(p *sweepProcess, at strategy.TopicPartition, reason callbacks.LossReason) {
	if !r.mayLose(p, reason) {
		r.violate(noLoss, at, "%s has lost %s (%s), want it kept or revoked", p.name, name(at), reason)
	}
	r.lost = true
	partition := r.partition(at)
	partition.losses = append(partition.losses, time.Now())
	if ownership := p.owned[at]; ownership != nil {
		ownership.lost = true
	}
	for _, record := range r.records {
		if record.handler == p && record.TopicPartition == at {
			record.mayRepeat = true
		}
	}
}

// owners returns each partition's owner, or nil.
func (r *sweepRun) owners() (owners []*sweepProcess) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, at := range r.fed {
		owners = append(owners, r.partition(at).owner)
	}
	return owners
}

// wantOwners waits for the group to settle, and compares the owners with
// earlier ones. A death or a loss may have changed them.
func (r *sweepRun) wantOwners(want []*sweepProcess) {
	time.Sleep(2 * time.Minute)
	got := r.owners()
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, at := range r.fed {
		if got[i] != want[i] && !r.lost && (r.fault == nil || !r.fault.kills) {
			r.violate(sameOwners, at, "%s has changed its owner, want it to stay with %s", name(at), want[i].name)
		}
	}
}

// wantShare checks how many partitions a role owns, in the run without a fault.
// That shows that the story has had its effect.
func (r *sweepRun) wantShare(role string, want int) {
	r.t.Helper()
	got := slices.DeleteFunc(r.owners(), func(p *sweepProcess) bool { return p == nil || p.role != role })
	if r.fault == nil && len(got) != want {
		r.t.Errorf("%s has %d partitions, want %d", role, len(got), want)
	}
}
