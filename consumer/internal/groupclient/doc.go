// Package groupclient sends a membership machine's requests to the group
// coordinator and delivers the responses. Each lane is a connection with one
// request in flight. A further connection fetches committed offsets.
//
// What belongs here: connections of the group protocol, finding the coordinator, and turning the machine's plain requests and replies into
// Sarama's. What does not: when to send what, and what an answer means; but for committed offsets, which the machine does not ask for.
package groupclient
