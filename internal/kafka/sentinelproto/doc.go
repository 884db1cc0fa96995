// Package sentinelproto implements the protocol between a group member and its
// sentinel. The sentinel is a second process that removes the member from the
// group if the member dies. Other members then take over before the session
// times out. The messages carry the member's identity, its connection settings
// and the peers to notify.
//
// The two processes share a private stream, such as a socket pair. The member
// first sends a [Message] with a Hello, then one with a Member after each
// change, and a Goodbye on graceful shutdown. The sentinel considers the member
// dead only if the stream ends without a Goodbye. A stopped or slow process
// keeps the stream open.
//
// Package consumer/sentinel starts the processes.
package sentinelproto
