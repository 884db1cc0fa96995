// Package sentinelproto has the messages from a member to its sentinel: the
// member's identity, how to reach its group, and which members to notify. The
// sentinel is a second process. If the member dies, it uses them to leave the
// group, so that others take over before the session times out.
//
// The two processes are joined by a stream that only they have, such as a socket pair. The member tells of itself (a [Message] with a Hello, then
// one with a Member whenever that changes), and says goodbye when it ends in good order. A stream that ends without a goodbye is what death
// looks like, and nothing else is: a process that is stopped, or slow, still has its end of the stream.
//
// What starts processes is package consumer/sentinel; who decides about membership is package membership.
package sentinelproto
