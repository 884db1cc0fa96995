package membership

import "maps"

// A dataCollection tracks the assignors' user data. The event loop collects it
// after each assignment. That may be days before the next join, so the machine
// then asks for a refresh, and sends the earlier copy if the refresh fails.
type dataCollection struct {
	changing   bool // an assignor's data can change between assignments
	refreshing bool // the latest request was a refresh
	// settled means that the next join needs no refresh. Retries get none either,
	// as a join with other bytes would start another rebalance.
	settled bool
	rejoins int // the number of Rejoin inputs before the latest request
}

// awaitUserData makes the next join wait for new user data.
func (m *Machine) awaitUserData() {
	if m.cfg.UserData > 0 {
		m.dataBy = m.now + m.cfg.UserData
		m.data = dataCollection{changing: m.data.changing, settled: m.state == Down, rejoins: m.rejoins.asked}
	}
}

func (m *Machine) setUserData(in UserData) {
	m.dataBy = 0
	if in.ByName != nil {
		m.data.changing = in.Changing
	}
	if !m.data.refreshing {
		m.userData = in.ByName
		m.uptime = in.Uptime
	} else if in.ByName != nil {
		merged := map[string][]byte{}
		maps.Copy(merged, m.userData)
		maps.Copy(merged, in.ByName)
		m.userData = merged
		m.uptime = in.Uptime
	}
}

// needsRefresh reports whether to ask for user data before the join that is due.
// A second round has the data from after the first, and partitions wait for it.
func (m *Machine) needsRefresh() bool {
	late := m.dataBy > 0
	second := m.reason.Cause == FollowUp || m.reason.Cause == Announced
	return m.data.changing && !m.data.settled && !late && (!second || m.dataPredatesRejoin())
}

func (m *Machine) refreshUserData() {
	m.awaitUserData()
	m.data.refreshing = true
	m.data.settled = true
	m.out.RefreshUserData = true
}

// settleUserData ends the wait for a join's user data.
func (m *Machine) settleUserData() {
	if m.dataBy > 0 && !m.data.refreshing {
		m.userData = nil // it describes an earlier assignment
	}
	m.dataBy = 0
	m.data.settled = true
}

// dataPredatesRejoin reports whether the user data may lack the change for which
// a Rejoin has asked.
func (m *Machine) dataPredatesRejoin() bool {
	return m.data.changing && m.data.rejoins < m.rejoins.asked
}
