package membership

// advanceRevoking joins once revocation and its commits have finished, so that
// the next owners start from the last offsets. A cooperative member joins at
// m.joinAt at the latest, and lists the unfinished partitions as owned. An
// eager member cannot, as its join gives up all partitions. Heartbeats keep the
// session alive meanwhile.
func (m *Machine) advanceRevoking() {
	if m.released() || m.now >= m.joinAt && m.cfg.cooperative() {
		m.becomeJoining()
		return
	}
	m.maybeHeartbeat()
}
