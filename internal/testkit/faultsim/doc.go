// Package faultsim runs a group's members and coordinators in virtual time, on a
// network that delays, breaks and loses messages, and checks the invariants
// after every event. A history is one run; its seed decides everything in it.
//
// What the network may do is what TCP allows: within a connection everything arrives in order, once, or the connection is broken; of what
// was under way then, some is still carried out, later, and its answer is lost. Between connections there is no order.
package faultsim
