package membership

// advanceRevoking joins once what has to be given up is, and all commits of it
// are answered, or else, still claiming that, when it is time to.
func (m *Machine) advanceRevoking() {
	if m.released() || m.now >= m.joinAt && m.cfg.cooperative() {
		m.becomeJoining()
		return
	}
	m.beat()
}
