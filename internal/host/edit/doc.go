// Package edit runs an assignor between rebalances. It gives a changed policy a
// dry run, and retries a failed assignor.
//
// # Terms
//
//   - The policy is the part of an assignor that can be edited, such as a rules
//     file.
//   - A version of the policy has a part for each of its sources, such as a
//     rules file or a plugin.
//   - A part can be pinned if its old version stays usable after an edit.
//   - A part is forced if rounds use it without a verdict, because no accepted
//     version of it is left.
//   - A part's link is the place of its assignor in the chain: 0 for the first
//     assignor, and more for a fallback.
//   - A dry run is a call of the assignor on the current group, whose
//     assignment is not sent.
//   - A dry run's lead is the assignment in effect, if this member has computed
//     it. Otherwise the lead is nil.
//   - Three versions have names, which are those of their fields in w.edits.
//     The seen version is the latest one. The accepted version is the one that
//     rounds use. The decided version made or confirmed the assignment in
//     effect.
//
// # Edits and dry runs
//
// A [strategy.Versioned] policy can be edited while the group runs. A bad edit
// must not stop the group from reading. So for a rules file or a plugin, each
// member's [Watch] holds two versions: the latest one, and the accepted one,
// which rounds use. Of any other policy it has only the latest.
//
// An edit is accepted once it passes a dry run. It is rejected if the assignor
// fails, or if it unintentionally leaves a partition unread that the accepted
// version reads. A rollback, which restores the version accepted before, may
// leave any unread. A fallback's rules get their own dry run, and are accepted
// or rejected apart from the first assignor. See editstate.go for the states of
// an edit, and judge.go for the comparison.
//
// The sections below follow from four rules:
//
//   - Accepting an edit and rebalancing for it are separate decisions.
//   - A result holds only for the group that was tried, so a rejected edit is
//     tried again.
//   - Every member judges for itself, because any may lead the next round.
//   - The accepted version must stay usable after its file is replaced.
//
// # Rebalances for an edit
//
// Only the leader asks for a rebalance, so the group does not flap while a file
// reaches its members one by one. An edit that moves nothing starts none,
// unless allow_unread covers other unread partitions, or moves are under way.
// Moves that are only announced are then cancelled.
//
// The leader measures a signal that only the new rules name, and warns if it is
// missing. Members send their uptime from the next rebalance on.
//
// # Rejected edits in a changing group
//
// If an edit is rejected for a topic that nobody subscribes to any more, the
// error ends. The subscriber may only be restarting, though, so the edit waits
// until it would move a partition. Until then, a subscriber that comes back is
// served by the old rules.
//
// # Dry runs on followers
//
// Only the leader gets the members' subscriptions when it joins, so a follower
// uses the broker's description of the group. That has no leader or generation,
// so a plugin sees the first member as the leader, and an estimated generation.
// A follower that can never get a description accepts edits without a dry run.
// Followers may switch to a new plugin only after the leader's rebalance, which
// their new process then does not hear of.
//
// # Keeping the accepted version
//
// A context pins the accepted rules, so wrappers of an assignor need no new
// method. A plugin's version is a process, so the [Watch] also keeps and
// releases it. While a new version is rejected, both processes run. The hooks
// UserData and OnAssignment have no context, and go to the kept version.
//
// A rollback is the exception, as it may be unable to read the newer version's
// user data. So that it can pass its dry run, a pending or rejected rollback
// gets UserData, unless that call fails. OnAssignment still goes to the newer
// version, so a plugin that sends its last assignment sends none. If the newer
// version's data is collected but not yet sent, the rollback passes at once,
// and fails in the next rebalance. The fallback then decides until the
// rebalance after that.
package edit
