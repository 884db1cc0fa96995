// Package groupclient sends the membership state machine's requests to the
// group coordinator and delivers the responses. Each lane, or class of
// requests, has its own connection with one request in flight. Further
// connections fetch committed offsets and commit from outside the group.
//
// The package finds the coordinator and encodes requests. The state machine
// decides what to send and interprets the responses.
//
// # Requests during a hand-over
//
// With the classic protocol:
//
//   - While a move waits for OnPrepare, members send a heartbeat every second.
//     The interval grows to a tenth of the time since the last rebalance. The
//     leader also starts a rebalance after each RebalanceTimeout, to check on
//     the move.
//   - A member waits about 10 ms for OnRevoke, or up to about 100 ms if recent
//     revocations or commits took that long. It then rejoins and still claims
//     those partitions, which move in an extra round. Meanwhile, the other
//     members send a heartbeat every 30 ms. The interval grows to 1 % of the
//     time that they have waited.
//   - On an overloaded machine an extra round takes long. So if a member's last
//     SyncGroup took 50 ms or more, its grace period and its wait for OnRevoke
//     each grow to four times that, up to 2 s.
//
// With KIP-848, these bounds hold while a move is pending:
//
//   - Each member describes the group at most once for each new epoch.
//   - A new member that finds a partition without an offset describes the group
//     before it joins, and between heartbeats while it waits. It does so even
//     with HandOver.Off.
//   - An owner that holds partitions describes the group at most every 200 ms.
//     It does so less often if all members together would exceed 2 MiB a
//     second.
//   - A member that waits for a partition sends a heartbeat at most every 50
//     ms, or every 2 ms times the number of waiting members if that is longer.
//   - A new or leaving member sends one at most every 250 ms, until the broker
//     has computed the targets.
//
// The frequent heartbeats last for one interval plus 2 s after the partition is
// due. The pause then grows by a tenth of the delay, up to the normal interval.
// If the broker throttles a request, the member waits that long before its next
// one. A failed describe request does not count as a lost coordinator. A move
// that takes a member's last partition of a topic costs a metadata refresh, to
// tell it from a deleted topic.
//
// # Opening connections
//
// A connection takes three round trips: TCP, ApiVersions, and a Metadata
// request that checks the cluster's id. TLS and SCRAM add four. So a member
// reuses connections, or opens them while it waits for something else:
//
//   - Each first coordinator lookup borrows the metadata connection. Later ones
//     dial, in case that broker is stale.
//   - The connection for offset fetches opens during the first join. It closes
//     after 5 s without use, or at the next lookup.
//   - Those that end fetch sessions open when shutdown begins.
//   - Package transact gives Sarama's producer connections that are already
//     authenticated and checked, and renews their SASL sessions.
//
// After a member has lost its coordinator, it repeats the lookup every 500 ms
// while a new connection takes over 1 s. It gives the connection up if a broker
// names another address. Once a new coordinator's host has accepted the
// connection, the address that the member last reached or turned to does not
// count. A stale broker still names the former coordinator.
package groupclient
