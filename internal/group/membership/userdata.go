package membership

import "maps"

// A dataCollection tracks the assignors' user data. The event loop collects it
// after each assignment. That may be days before the next join, so the machine
// then asks for a refresh. If a request fails or is late, the join has the
// latest data that the member got.
type dataCollection struct {
	changing bool // an assignor's data can change between assignments
	// settled means that the next join needs no refresh. Retries get none
	// either, as a join with other bytes would start another rebalance.
	settled bool
	rejoins int // the number of Rejoin inputs before the latest request
}

// awaitUserData makes the next join wait for new user data.
func (m *Machine) awaitUserData() {
	if m.cfg.UserData > 0 {
		m.dataBy = m.now + m.cfg.UserData

		// The first join follows at once, so its data needs no refresh.
		m.data = dataCollection{changing: m.data.changing, settled: m.state == Down, rejoins: m.rejoins.asked}
	}
}

// setUserData ends the wait for user data.
func (m *Machine) setUserData(in UserData) {
	m.dataBy = 0
	if in.ByName == nil { // a hook hangs
		return
	}

	m.data.changing = in.Changing
	m.uptime = in.Uptime
	m.keepUserData(in.ByName)
}

// keepUserData replaces the data of the named assignors. The others keep
// theirs, because an assignor may give nothing to a member without data.
func (m *Machine) keepUserData(byName map[string][]byte) {
	merged := map[string][]byte{} // the old map may be the caller's
	maps.Copy(merged, m.userData)
	maps.Copy(merged, byName)
	m.userData = merged
}

// needsRefresh reports whether to ask for user data before the join that is
// due. It does not ask while an earlier request is overdue. Nor does it ask
// before the second round of a move, for which partitions are waiting: the data
// from after the first round will do, unless a Rejoin has come since.
func (m *Machine) needsRefresh() bool {
	late := m.dataBy > 0
	second := m.reason.Cause == FollowUp || m.reason.Cause == Announced
	return m.data.changing && !m.data.settled && !late && (!second || m.dataPredatesRejoin())
}

func (m *Machine) refreshUserData() {
	m.awaitUserData()
	m.data.settled = true
	m.out.RefreshUserData = true
}

// settleUserData ends the wait for a join's user data.
func (m *Machine) settleUserData() {
	m.dataBy = 0
	m.data.settled = true
}

// dataPredatesRejoin reports whether the user data may lack the change for
// which a Rejoin has asked.
func (m *Machine) dataPredatesRejoin() bool {
	return m.data.changing && m.data.rejoins < m.rejoins.asked
}
