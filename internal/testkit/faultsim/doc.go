// Package faultsim runs a group's members and coordinators in virtual time, on a
// network that delays, breaks and loses messages, and checks the invariants
// after every event. A history is one run; its seed decides everything in it.
//
// The network does only what TCP allows. On one connection, messages arrive in
// order and once, or the connection breaks. A request that was in flight may
// then still be carried out later, and its response is lost. There is no order
// between connections.
package faultsim
