// Package groupclient sends the membership state machine's requests to the
// group coordinator and delivers the responses. Each lane, or class of
// requests, has its own connection with one request in flight. Further
// connections fetch committed offsets and commit from outside the group.
//
// The package finds the coordinator and encodes requests. The state machine
// decides what to send and interprets the responses.
package groupclient
