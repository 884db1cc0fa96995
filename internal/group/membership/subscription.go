package membership

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// offers encodes the subscription for each assignor. A cooperative member
// claims all its partitions, including those it is still revoking. An eager
// member claims none.
//
// The subscription includes the last applied generation, so its bytes differ in
// each rebalance. A follower's join starts a rebalance only if those bytes have
// changed. Without a rebalance, a member that lost its partitions would reenter
// the old generation, and the broker would accept its stale commits.
func (m *Machine) offers() ([]wire.Offer, error) {
	m.claimed = nil
	var releasing set
	if m.cfg.cooperative() {
		// A partition stays claimed until its Revoke returns, which takes it
		// out of m.announced, and until its commits end. Otherwise its next
		// owner could start from an older offset.
		m.claimed = m.announced.minus(m.lost).plus(m.assigned).plus(m.committing())
		releasing = m.claimed.minus(m.assigned)
	}

	owned := m.claimed.lists()
	generation := m.generation
	if generation == strategy.NoGeneration {
		generation = m.lostGeneration
	}
	topics := m.topics

	// In a group that was converted to the consumer protocol, the broker
	// assigns, and ignores the draining flag.
	if m.drainsByBroker() {
		topics = nil
	}

	offers := make([]wire.Offer, len(m.cfg.Offers))
	for i, offer := range m.cfg.Offers {
		subscription := protocol.Subscription{
			Version: protocol.Newest, Topics: topics, Owned: owned, Generation: generation, Rack: m.cfg.Rack,
		}
		var err error
		subscription.UserData, err = m.userDataOf(&offer, releasing)

		// A raw assignor is another client's, which would take an older
		// generation's claims for stale. So the member names the generation of
		// its last JoinGroup response.
		if offer.Raw && m.keptThroughRound() {
			subscription.ClaimIn(m.round, offer.Name)
		}
		if err == nil {
			offers[i].Metadata, err = subscription.AppendBinary(nil)
		}
		if err != nil {
			return nil, fmt.Errorf("membership: encoding the subscription for assignor %q: %w", offer.Name, err)
		}
		offers[i].Name = offer.Name
	}
	return offers, nil
}

// keptThroughRound reports whether the member has joined a generation whose
// sync failed, and still owns its partitions there. Other clients' leaders take
// the partitions of a member that names an older generation than the others.
func (m *Machine) keptThroughRound() bool {
	return m.cfg.cooperative() && m.generation != strategy.NoGeneration && m.round > m.applied.generation && !m.missed
}

// attributes returns the member's labels, capacity and draining flag.
func (m *Machine) attributes() *protocol.UserData {
	return &protocol.UserData{Labels: m.cfg.Labels, Capacity: m.cfg.Capacity, Draining: m.draining}
}

// userDataOf encodes the user data of one assignor's subscription. It has the
// assignor's own data, and what the leader needs to know of the member beyond
// Kafka's fields. Releasing lists the claimed partitions that the member is
// giving up. [protocol.Joiner] drops what the assignor's format cannot carry.
func (m *Machine) userDataOf(o *Offer, releasing set) ([]byte, error) {
	u := m.attributes()
	u.Follows = m.cfg.handsOver()
	u.Nudge = m.cfg.Nudge
	u.Assignor = m.userData[o.Name]
	u.Conversion = m.cfg.Conversion
	u.Rollout = m.describeRollout()
	u.Baselines = m.baselines

	// Reassign tells the leader that the application asked for the rebalance.
	// It is repeated until a join with it has led to an assignment. It matters
	// only if the leader has earlier moves to override, which needs the
	// cooperative protocol, or the application's signals to measure anew.
	u.Reassign = m.rejoins.asked > m.rejoins.served && (o.Protocol == strategy.ProtocolCooperative || o.OwnSignals)

	// The start time makes each restart of a static member cause a rebalance,
	// so only assignors that ask for it get it.
	if slices.Contains(m.uptime, o.Name) {
		u.Started = m.cfg.Started
	}
	if o.Policy != nil {
		u.Policy = o.Policy()
	}

	j := protocol.Joiner{Name: o.Name, Raw: o.Raw, Self: *u, Preparation: m.describePreparation}
	j.Previous.Generation = m.generation

	// An eager member claims no partitions, so a sticky assignor needs its last
	// assignment. Java's sticky format always carries it.
	if !m.cfg.cooperative() || o.Name == protocol.StickyName {
		j.Previous.Partitions = m.previous.lists()
	}
	j.Releasing = releasing.lists()
	j.Expecting = m.coming.lists()
	return j.UserData()
}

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
	second := m.reason.Cause == rejoin.FollowUp || m.reason.Cause == rejoin.Announced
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
