// Package protocol encodes and decodes the consumer protocol: the payloads of
// JoinGroup and SyncGroup that are opaque to the broker. These are the
// [Subscription], the [Assignment] and the user data in both. The leader uses
// [DecodeJoin] and [Join.EncodeAssignments] to process a whole group.
//
// The package does not send requests, decide when to join or compute
// assignments. [strategy.Tabulate] decides whether a member's claim to a
// partition is valid.
//
// # Compatibility
//
// A group can mix clients and versions, and one member's metadata must not
// break the others. Decoders are therefore lenient: they read a newer version
// as the latest known one and ignore trailing bytes. Invalid input gives a
// [*DecodeError], and the leader excludes only that member. Encoders are
// strict. Their output matches the Java 4.3 client byte for byte, and they
// reject values that the format cannot hold.
//
// # Memory
//
// Decoders check each length against the remaining input before they allocate,
// so they allocate at most a small multiple of the input size. Decoded user
// data aliases the input, which must not be modified while it is in use.
//
// # Static members
//
// A restarted static member triggers a rebalance only if its metadata changed.
// The broker replaces a static member without telling the leader about its new
// subscription. So the leader puts a checksum of each member's metadata into
// its assignment. If that no longer matches, as after a new topic or capacity,
// the member asks for a rebalance. That checksum is user data, which keeps the
// broker from converting the group to KIP-848. For a member without a policy,
// the leader therefore lists the subscribed topics instead, with or without
// partitions.
package protocol
