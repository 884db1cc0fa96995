// Package simulation shows how an assignor handles a consumer group over a
// series of events, without a cluster. A [Scenario] holds topics, members and
// events; [Read] loads one from YAML. [Run] applies the events in order and
// calls the assignor after each, as the group leader would. It records the
// assignments, the moves and their metrics. [Assert] checks conditions on the
// result.
//
// [Run] says how it simulates rebalances, user data and static members.
//
// # Assertions
//
//   - Unlike in rules, "a; b" requires both conditions, and an unquoted "! (a)"
//     in a scenario negates.
//   - A missing owner, rack or instance equals both "" and nil.
//   - An assertion fails on an index out of range.
//   - An assertion that has nothing to check fails too. For example, it reads
//     lag or rack misses, and no step has that input. Or all its topics or
//     labels are absent, as in none(partitions, .topic == "legacy"). With
//     several cases or workloads, assignctl's --assert fails for this reason
//     only if it has nothing to check in any of them.
//   - An absent name that only makes an exception is no fault, as in
//     all(partitions, .topic == "dlq" || .owner != "").
//
// # Doubts
//
// A doubt is something that a run could not know. docs/reference/simulation.md
// lists the common ones. This package and assignctl also report these:
//
//   - A strategy reads a signal that only some topics have. Give it to all
//     topics.
//   - A strategy's UserData or OnAssignment has failed.
//   - A strategy leaves partitions unread while a member drains, and assigns
//     them once it has left. Do not count draining members in a limit.
//   - A static member restarts, and the strategy assigns differently with the
//     new member ids that Kafka would give. Use the instance id instead. The
//     check tries only a first assignment, so it misses an assignor that
//     remembers owners by member id.
//   - An assertion reads a lag or counts rack misses, and some lags or racks
//     are unknown. Supply them. In a scenario, (.lag ?? 0) counts any unknown
//     lag as 0, even if no topic has lag.
//   - An assertion has nothing to check in one of several cases or workloads.
//     Check that one in a run of its own.
//   - A scenario's list of assertions is empty, or --what-if or --failover
//     skips it.
//   - A trace lacks generations. Trace on every member, as any can lead.
//   - An assertion is false if the group has idle members, which an import
//     omits. Import the table of --members --verbose too.
//
// # Undeclared signals
//
// An assignor gets only the signals that it declares. A preview runs it again
// on up to three steps, and names an undeclared signal of the scenario that
// would change the result. Above 1,024 partitions, it tries a sample of 256
// that has each signal's lowest and highest value. It can then miss a signal
// that matters only for certain names, partition numbers or totals.
//
// # Claims and deploys
//
// A member's claims may be stale or overlap. Claimed topics must exist at some
// step, but the partitions need not.
//
// In a deploy with both surge and max_unavailable, the surge pods join, the
// whole batch leaves, and then the rest join.
//
// # File encodings
//
// A scenario may be UTF-8, or UTF-16 with a byte order mark, with any line
// endings. Outside quotes, no-break spaces become spaces and zero-width
// characters are dropped. The same holds for rules files and plugin lock files.
// A scenario or rules file may be wrapped in a Markdown code fence. A topic's
// name must be one that Kafka allows.
package simulation
