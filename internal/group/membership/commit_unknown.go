package membership

import (
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A commit is in doubt if its connection broke before the response. The broker
// may still apply it, even after a newer commit on a new connection, which it
// then overwrites. The protocol prevents this only across generations.
//
// To repair that, the member commits its latest offset again. It does so after
// Config.Request, or at once in a new classic generation. This also covers a
// commit for a deleted topic that is stored for the recreated one.
//
// Revocation does not wait for the repair. At worst, the next owner processes
// some records again.

// several replaces an offset in member.doubtful to force a repair. It is used
// if different offsets are in doubt, or if the commit had metadata.
const several = -1

// markInDoubt records the offsets of a commit that will get no response.
func (m *member) markInDoubt(f *inFlightRequest) {
	if f.void {
		return
	}
	for _, o := range f.body.(wire.Commit).Offsets {
		if before, some := m.doubtful[o.TopicPartition]; some && before != o.Offset || o.Metadata != "" {
			m.doubtful[o.TopicPartition] = several
			continue
		}
		m.doubtful[o.TopicPartition] = o.Offset
	}
	m.repairAt = m.now + m.cfg.Request
}

// repairDue reports whether it is time to repair the commits in doubt.
func (m *member) repairDue() bool { return len(m.doubtful) > 0 && m.now >= m.repairAt }

// addRepairs adds the offsets that a commit in doubt may have overwritten.
func (m *member) addRepairs(due map[strategy.TopicPartition]dueOffset) {
	for p, abandoned := range m.doubtful {
		high, stored := m.high[p]
		if !stored || high.Offset == abandoned && high.Metadata == "" || !m.owns(p) {
			delete(m.doubtful, p) // nothing to repair, or no longer owned
			continue
		}
		if _, ok := due[p]; !ok {
			due[p] = dueOffset{Offset: high, rewind: true}
		}
	}
}
