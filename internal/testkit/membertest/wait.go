package membertest

import (
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Wait blocks until condition returns true. It calls condition with Mu held,
// after each [Member.Update].
func (m *Member) Wait(what string, condition func() bool) {
	m.T.Helper()
	late := false
	timer := time.AfterFunc(embeddedtest.Patience, func() { m.Update(func() { late = true }) })
	defer timer.Stop()
	m.Mu.Lock()
	defer m.Mu.Unlock()
	for !condition() {
		if late {
			m.T.Fatalf("%s: waiting for %s in vain; callbacks %q, %d records, events %v",
				m.Name, what, m.Log, len(m.Records), m.EventNames())
		}
		m.changed.Wait()
	}
}

// WaitRecords waits for at least n records.
func (m *Member) WaitRecords(n int) {
	m.T.Helper()
	m.Wait(fmt.Sprintf("%d records", n), func() bool { return len(m.Records) >= n })
}

// WaitOwned waits until the member has exactly n partitions.
func (m *Member) WaitOwned(n int) {
	m.T.Helper()
	m.Wait(fmt.Sprintf("%d partitions", n), func() bool { return m.Count() == n })
}

// Sees waits for an event for which f returns true.
func (m *Member) Sees(what string, f func(consumer.Event) bool) {
	m.T.Helper()
	m.Wait(what, func() bool { return slices.ContainsFunc(m.Events, f) })
}

// Count returns the number of partitions. The caller must hold Mu.
func (m *Member) Count() (n int) {
	for _, c := range m.Held {
		n += c
	}
	return n
}

// EventNames returns the types of the events. The caller must hold Mu.
func (m *Member) EventNames() (names []string) {
	for _, e := range m.Events {
		names = append(names, fmt.Sprintf("%T", e))
	}
	return names
}
