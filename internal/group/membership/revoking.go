package membership

// advanceRevoking joins once revocation and its commits have finished. A
// cooperative member joins at m.joinAt at the latest, and lists the unfinished
// partitions as owned.
func (m *Machine) advanceRevoking() {
	if m.released() || m.now >= m.joinAt && m.cfg.cooperative() {
		m.becomeJoining()
		return
	}
	m.maybeHeartbeat()
}
