// Package policy holds code that is shared by everything that runs an assignor.
// It runs the leader's [Round], encodes user data, retries a failed assignor,
// and gives a changed policy a dry run.
//
// A context pins the accepted rules, so wrappers of an assignor need no new
// method. A plugin's version is a process, so the [Watch] also keeps and
// releases it. Hooks have no context, and go to the kept version. A pending
// rollback supplies the user data, so that it can pass its dry run.
//
// # Details of dry runs
//
// An edit that moves nothing starts no rebalance, unless allow_unread covers
// other unread partitions, or moves are under way. Moves that are only
// announced are then cancelled. A fallback's rules get their own dry run, and
// are accepted or rejected apart from the first assignor.
//
// If an edit is rejected for a topic that nobody subscribes to any more, the
// error ends. The edit then applies as soon as it would move a partition. Until
// then, a subscriber that comes back is served by the old rules.
//
// The leader measures a signal that only the new rules name, and warns if it is
// missing. Members send their uptime from the next rebalance on.
//
// A follower's dry run uses the broker's description of the group. That has no
// leader or generation, so a plugin sees the first member as the leader, and an
// estimated generation. Followers may switch to a new plugin only after the
// leader's rebalance, which their new process then does not hear of.
//
// While a plugin's new version is rejected, both processes run, and the old one
// gets the calls of UserData and OnAssignment. If the rejected version is a
// rollback, it gets UserData, unless that call fails. OnAssignment still goes
// to the newer version, so a plugin that sends its last assignment sends none.
// If the newer version's data is collected but not yet sent, the rollback
// passes at once, and fails in the next rebalance. The fallback then decides
// until the rebalance after that.
package policy
