package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"
)

// A client is a consumer library in one configuration.
type client struct {
	name string
	// commits lists the supported commit modes.
	commits []commits
	// start starts a member, which runs until it is stopped. ctx limits only
	// the startup. Errors after startup are passed to m.fail.
	start func(ctx context.Context, m *member) (running, error)
}

// running holds the functions that stop a member.
type running struct {
	// stop shuts the member down and waits for it. A static member does not
	// leave the group.
	stop func() error
	// drain hands the member's partitions to other members, and waits until
	// they have moved. The field is nil if the client does not support
	// draining.
	drain func(ctx context.Context) error
	// kill sends SIGKILL and waits for the exit. It is nil for a member in this
	// process.
	kill func() error
}

// A commits value selects how a member commits offsets.
type commits string

const (
	commitAuto  commits = "automatic"    // commit at the client's auto-commit interval
	commitAsync commits = "asynchronous" // commit after each record or each poll, without waiting
	// commitSync commits after each record of syncPartition, and waits for the
	// response. The other partitions use auto-commit.
	commitSync commits = "synchronous"
)

// syncPartition is the partition whose handler waits for commits.
const syncPartition = 0

// A member holds one consumer's settings. The client library reports events by
// calling the member's methods, which are safe for concurrent use.
type member struct {
	name     string
	instance string // instance id, if the member is static
	brokers  []string
	link     *link // nil for direct connections
	group    string
	topic    string
	commits  commits

	consumerProtocol bool // use KIP-848; ignored for Java, which has a client for each protocol

	heartbeat time.Duration // the heartbeat interval; 0 selects the client's default
	revokes   time.Duration // how long the member's revoke callback takes
	guards                  // crash recovery options, which only assignkit supports
	application

	listener listener
}

// guards are the options that speed up recovery from a crash.
type guards struct {
	Sentinel bool `json:"sentinel,omitempty"` // a companion process reports the member's crash
	Nudge    bool `json:"nudge,omitempty"`    // members notify each other of rebalances
}

// A listener receives members' events. It records them in a journal, or
// forwards them to the parent process. It is safe for concurrent use.
type listener interface {
	deliver(d delivery)
	own(member string, partitions []int32, mine bool)
	reach(generation int32)
	lead(member string, does bool)
	commitSent()
	commitAnswered(err error)
	commitFailed(err error)
	end(err error)
}

// deliver reports a processed record.
func (m *member) deliver(partition int32, offset int64) {
	m.deliverAt(partition, offset, time.Now())
}

func (m *member) deliverAt(partition int32, offset int64, at time.Time) {
	m.listener.deliver(delivery{at, m.name, partition, offset})
}

// assign is the callback for assigned partitions.
func (m *member) assign(partitions ...int32) { m.listener.own(m.name, partitions, true) }

// revoke is the callback for revoked partitions. It sleeps for m.revokes.
func (m *member) revoke(partitions ...int32) {
	time.Sleep(m.revokes)
	m.gone(partitions...)
}

// gone reports that the member no longer owns the partitions.
func (m *member) gone(partitions ...int32) { m.listener.own(m.name, partitions, false) }

// committing reports the start of a commit. The caller must report the result
// with m.committed.
func (m *member) committing() { m.listener.commitSent() }

func (m *member) committed(err error) { m.listener.commitAnswered(err) }

// commitFailed reports a failed automatic commit.
func (m *member) commitFailed(err error) { m.listener.commitFailed(err) }

// generation reports the member's generation, possibly with a delay.
func (m *member) generation(n int32) { m.listener.reach(n) }

// leads records whether the member is the group leader. Not every client calls
// it.
func (m *member) leads(does bool) { m.listener.lead(m.name, does) }

// fail reports that the client stopped unexpectedly.
func (m *member) fail(err error) { m.listener.end(fmt.Errorf("member %s: %w", m.name, err)) }

const ours = "assignkit"

// clients returns all clients, ours first and Java's last.
func clients(java *javaLibrary) []client {
	return slices.Concat([]client{assignkitClient()}, saramaClients(), []client{franzClient()}, java.clients())
}

// choose returns the clients whose names match.
func choose(list []client, match *regexp.Regexp) []client {
	return slices.DeleteFunc(list, func(c client) bool { return !match.MatchString(c.name) })
}
