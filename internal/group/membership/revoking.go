package membership

// advanceRevoking joins once revocation and its commits have finished. A
// cooperative member joins by joinAt anyway, and claims the unfinished
// partitions.
func (m *Machine) advanceRevoking() {
	if m.released() || m.now >= m.joinAt && m.cfg.cooperative() {
		m.becomeJoining()
		return
	}
	m.maybeHeartbeat()
}
