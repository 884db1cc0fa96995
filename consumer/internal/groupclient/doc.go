// Package groupclient sends a membership machine's requests to the group
// coordinator and delivers the responses. Each of the machine's lanes has its own
// connection, with one request in flight. Further connections serve requests for
// committed offsets, and commits from outside the group.
//
// It finds the coordinator and converts requests to Sarama's types. When to send
// what, and what a response means, is up to the machine.
package groupclient
