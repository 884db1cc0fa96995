package membership

import (
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A commit is in doubt if its connection broke before the response. The broker
// may still apply it late, and so overwrite a newer commit from a new
// connection. The broker rejects the late commit only if the generation has
// changed.
//
// To repair the offset, the member commits its latest offset again once the
// request timeout has passed. Under the classic protocol, a new generation
// triggers the repair at once. The repair also helps if a commit for a deleted
// topic has overwritten the recreated topic's offset.
//
// Revocation does not wait for the repair. At worst, the next owner processes
// some records again.

// alwaysRepair is a marker in commitState.doubtful that forces the member to
// commit again. It is used if commits of different offsets got no response, or
// if such a commit had metadata.
const alwaysRepair = -1

// markInDoubt records the offsets of a commit that will get no response, and
// schedules their repair.
func (m *member) markInDoubt(f *inFlightRequest) {
	// The member has lost the commit's partitions, so it cannot repair their
	// offsets.
	if f.void {
		return
	}

	for _, o := range f.body.(wire.Commit).Offsets {
		if before, some := m.commits.doubtful[o.TopicPartition]; some && before != o.Offset || o.Metadata != "" {
			m.commits.doubtful[o.TopicPartition] = alwaysRepair
			continue
		}
		m.commits.doubtful[o.TopicPartition] = o.Offset
	}

	m.commits.repairAt = m.now + m.cfg.Request
	m.commits.unanswered++
}

// repairDue reports whether it is time to commit again after a commit got no
// response.
func (m *member) repairDue() bool { return len(m.commits.doubtful) > 0 && m.now >= m.commits.repairAt }

// addRepairs adds an entry to the given map for each offset that a late commit
// from a broken connection may have overwritten. It repeats the last offset
// known to be stored (m.commits.high). There is nothing to repair if none is
// known, or if the late commit would store the same.
func (m *member) addRepairs(due map[strategy.TopicPartition]dueOffset) {
	for p, abandoned := range m.commits.doubtful {
		high, stored := m.commits.high[p]
		if !stored || high.Offset == abandoned && high.Metadata == "" || !m.Owns(p) {
			delete(m.commits.doubtful, p) // the stored offset is safe, or the member no longer owns the partition
			continue
		}

		// A commit that is due anyway repairs the offset too. The repair counts
		// as a rewind, since the late commit may have stored a higher offset.
		if _, ok := due[p]; !ok {
			due[p] = dueOffset{Offset: high, rewind: true}
		}
	}
}
