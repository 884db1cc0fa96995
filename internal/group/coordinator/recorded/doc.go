// Package recorded holds a real Kafka broker's responses to scripted requests
// of the classic group protocol, and compares package coordinator with them.
//
// Each file in testdata is a script on one subject. A block has commands, a
// line of dashes and the results. TestModel runs the commands on a
// [coordinator.Machine] in virtual time and fails if the results differ. It
// needs no broker. TestKafka (build tag kafka) runs them on a broker, and
// rewrites the files if given -update. Only the broker's results are ever
// recorded.
//
// # Commands
//
// The script names the members. Member IDs differ between runs, so they are
// replaced by names too: the first ID of member m is m, and the next is m-2.
// Each in-flight request has its own connection. By default, a command uses the
// settings of the member's last join and the identity that it last received.
//
//	broker KEY=VALUE ...      broker properties; must be the first command
//	NAME join [KEY=VALUE ...] JoinGroup. Keys: instance, session and rebalance (default 5 minutes each),
//	                          offers (assignors, default range), says (subscription user data)
//	NAME enter [KEY=VALUE ..] join to get a member ID, then join with it
//	NAME sync [MEMBER=0,1 ..] SyncGroup; the leader assigns the four partitions of topic t
//	NAME heartbeat            Heartbeat
//	NAME commit 0@5 ...       OffsetCommit
//	NAME fetch 0 ...          OffsetFetch
//	NAME leave                LeaveGroup
//	NAME disconnect           close the connections that have pending requests
//	group NAME ...            form a stable group; members enter in order and the first leads
//	await NAME REQUEST        wait for the response to a pending request
//	gone NAME                 wait until the coordinator has removed the member
//	at DURATION               wait until this long after the start of the script
//	state                     print the group's state
//	waiting                   print the pending requests
//	delete group              DeleteGroups
//	restart broker            kill the broker and start it again
//	quietly COMMAND           run COMMAND without recording its result
//	beyond COMMAND            run COMMAND on the broker only; needs its own block
//
// Every request accepts the keys id (a name, or - for none), instance (- for
// none) and generation. Broker-only requests also accept group, and broker-only
// joins accept type (the protocol type) and version.
package recorded
