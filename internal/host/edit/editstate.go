package edit

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/round"
)

// dryRunInterval is the time between dry runs of one version. A dry run may
// fail by accident, and a request for a rebalance may get lost.
const dryRunInterval = 10 * time.Second

// An editState is the state of the latest version of one rules file or plugin.
type editState string

const (
	editAccepted editState = "accepted" // rounds use it
	editPending  editState = "pending"  // it has had no dry run
	editRejected editState = "rejected" // it has failed its dry run
	editDormant  editState = "dormant"  // it is rejected, with nothing to correct; see [dropError]
	editForced   editState = "forced"   // rounds use it for want of another; see [part]
)

// edits follows the edits of a member's policy. It has no clock, lock or I/O: a
// [Watch] calls the method for each event.
//
// The transitions are:
//
//  1. The first version is accepted. A later one is pending, unless it is the
//     accepted one again (see).
//  2. A dry run makes an edit accepted, rejected or dormant (judge). Another
//     dry run may change the last two. Until then, rounds use the accepted
//     version.
//  3. If the accepted plugin ends, the latest one is forced (force). So is each
//     edit of a part that cannot be pinned, beside one that can.
//  4. A rebalance makes a forced edit accepted (noteLed, noteFollowed). It
//     drops the rejection of a policy that cannot be pinned, which it has used
//     anyway.
//
// A dry run is due as follows:
//
//  5. The leader tries an edit at once, and then every 10 s until it has
//     decided the assignment. If the edit is undone, the leader confirms that
//     once.
//  6. A follower tries an edit once between two rebalances, as that costs a
//     request. If the request fails, it tries again after 10 s (postpone).
//  7. A round first tries a pending or dormant edit. A new leader also tries
//     one whose assignor has failed, as a single dry run may fail by accident.
//
// If no part can be pinned, rounds always use the latest version, and rules 6
// and 7 are off.
type edits struct {
	unjudged bool // there are no dry runs, and rounds use the latest version

	seen     version    // the latest one that is complete
	accepted version    // of each part, the last one that was accepted or forced
	rejected rejections // by the last dry run of seen
	tried    string     // the version of that dry run; "" after a rebalance
	triedAt  time.Time

	previous string // the version in use at the last rebalance, if there was one
	led      bool   // this member led that rebalance
	decided  string // the version that made or confirmed the assignment; "" on a follower
}

func newEdits(first version) edits { return edits{seen: first, accepted: first, tried: first.name} }

// state returns the state of part i of the latest version. It is not stored,
// but follows from the accepted version and the rejections.
func (e *edits) state(i int) editState {
	name, inUse := e.seen.parts[i].name, e.accepted.part(i)
	switch {
	case name == inUse.name && inUse.forced:
		return editForced
	case name == inUse.name:
		return editAccepted
	case e.rejected[name] == nil:
		return editPending
	case isDormant(e.rejected[name]):
		return editDormant
	}
	return editRejected
}

// has reports whether any part is in a state.
func (e *edits) has(s editState) bool {
	for i := range e.seen.parts {
		if e.state(i) == s {
			return true
		}
	}
	return false
}

// pins reports whether the member can keep using the accepted version.
func (e *edits) pins() bool { return !e.unjudged && e.accepted.canPin() }

// see records the latest version. Rejections stay for the parts that have not
// changed.
func (e *edits) see(v version) {
	if v.name != e.seen.name {
		e.rejected = e.rejected.of(v)
	}
	e.seen = v

	// A part that cannot be pinned has no older version to use, so its edit is
	// in effect at once. If none can be, the accepted version is not used at
	// all.
	if !e.accepted.canPin() {
		return
	}
	for i, p := range v.parts {
		if p.pin == nil && p.name != e.accepted.part(i).name {
			e.force(i)
		}
	}
}

// judge records the result of a dry run.
func (e *edits) judge(now time.Time, v version, rejected rejections) {
	e.postpone(now, v.name)
	e.rejected = rejected
	e.accepted = rejected.apply(e.accepted, v)
}

// postpone records an attempt at a dry run.
func (e *edits) postpone(now time.Time, name string) { e.tried, e.triedAt = name, now }

// confirm records that a version keeps the assignment, and needs no rebalance.
func (e *edits) confirm(name string) { e.decided = name }

// force records that the accepted version of a part can no longer be used, so
// that the latest takes its place. Some part must be one that can be pinned:
// only then do both versions have a part for each source.
func (e *edits) force(i int) {
	latest := e.seen.part(i)
	latest.forced = true
	e.accepted = e.accepted.with(i, latest)
}

// noteLed records a rebalance that the member has led with a version.
func (e *edits) noteLed(name string) {
	e.noteRebalance()
	e.led = true
	e.previous, e.decided = name, name
}

// noteFollowed records a rebalance that another member has led.
func (e *edits) noteFollowed() {
	e.noteRebalance()
	e.led = false
	e.previous, e.decided = e.seen.name, ""
	if e.pins() {
		e.previous = e.accepted.name
	}
}

// noteRebalance applies rule 4 of [edits]. The rebalance has used every part
// that had no older version, so those now count as accepted.
func (e *edits) noteRebalance() {
	e.tried = "" // a rejected edit may suit the changed group
	if !e.pins() {
		e.rejected = nil
	}

	e.accepted.parts, e.rejected = slices.Clone(e.accepted.parts), maps.Clone(e.rejected) // dry runs share them
	for i, p := range e.accepted.parts {
		if p.forced {
			e.accepted.parts[i].forced = false
			delete(e.rejected, p.name)
		}
	}
}

// isDue reports whether a version is to be tried now, between rebalances. These
// are rules 5 and 6 of [edits].
func (e *edits) isDue(now time.Time, name string, leads bool) bool {
	untried, again := name != e.tried, now.Sub(e.triedAt) >= dryRunInterval
	switch {
	case e.unjudged || name == "":
		return false
	case !leads:
		// An edit that is still pending after a try is one whose request failed.
		edited := e.pins() && name != e.accepted.name
		retryPending := again && e.has(editPending)
		return edited && (untried || retryPending)
	case name == e.decided:
		// The version made the assignment. It is due only to confirm that an edit
		// was undone, or if it has decided without being accepted.
		triedAnother := untried && e.tried != ""
		return triedAnother || name != e.accepted.name
	}
	return untried || again
}

// isDueInRound reports whether a round must try the latest version first. This
// is rule 7 of [edits].
func (e *edits) isDueInRound() bool {
	return e.pins() && (e.has(editPending) || e.has(editDormant) || !e.led && e.hasFailure())
}

// hasFailure reports whether a part is rejected because its assignor has
// failed.
func (e *edits) hasFailure() bool {
	for i, p := range e.seen.parts {
		if e.state(i) == editRejected && errors.Is(e.rejected[p.name], errFails) {
			return true
		}
	}
	return false
}

// originFor says which policy has announced the moves that are under way,
// compared with the named version, which the next round uses.
func (e *edits) originFor(name string) round.Origin {
	switch {
	case name == "": // the policy cannot change
		return round.SamePolicy
	case e.previous != "" && e.previous != name:
		return round.OtherPolicy
	case !e.led: // the last leader may have had another version than this member
		return round.UnknownPolicy
	}
	return round.SamePolicy
}

// reported implements [Watch.Reported].
func (e *edits) reported() string {
	if len(e.rejected) > 0 && e.pins() {
		return e.accepted.name
	}
	return e.seen.name
}
