package groupclient

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// joinSlack is how long a join may take beyond the rebalance timeout before its
// connection counts as dead. The state machine's own timeout is shorter, and
// fires first.
const joinSlack = 10 * time.Second

// A request that gets no response within these timeouts is retried on a new
// connection.
const (
	firstTimeout     = 5 * time.Second
	firstJoinTimeout = 15 * time.Second // a join or sync waits for other members
)

// heldAfter is how long a JoinGroup or SyncGroup request goes unanswered before
// the client assumes that the coordinator is waiting for other members. An
// error response would arrive sooner.
const heldAfter = time.Second

// errClosed ends the requests that are under way when the client is closed.
var errClosed = errors.New("group client: closed")

// Config configures a [Client]. Logger and the fields below it are optional.
type Config struct {
	Sarama    *sarama.Config // connection settings; Version must be Kafka 2.4 or newer
	Brokers   *conn.Directory
	Group     string
	Rebalance time.Duration // how long a join or sync may take
	Request   time.Duration // timeout for connecting and for all other requests
	Logger    *slog.Logger  // nil disables logging

	// TopicID returns a topic's id, or zero if it is unknown. UnknownID is
	// called when the coordinator rejects a topic id, which may then be
	// outdated.
	TopicID   func(topic string) [16]byte
	UnknownID func()

	// Outcome receives the result of each request that finds the coordinator,
	// maintains the membership or fetches offsets. The error is nil, a
	// [sarama.KError] or a connection's. Outcome must not block.
	Outcome func(kmsg.Key, error)

	// Borrow lends an open connection to any broker, for a coordinator lookup.
	Borrow func() (asker *transport.Asker, giveBack func())
}

// A Client holds the connections to a group's coordinator. It is safe for
// concurrent use.
type Client struct {
	cfg     Config
	deliver func(Delivery)
	conns   [3]*connection
	offsets *offsetConn // the connection that Committed uses
	lags    *offsetConn // the connection that CommittedSoFar uses
	outside *offsetConn // the connection that CommitOutside uses
	ended   context.Context
	end     context.CancelCauseFunc
	running sync.WaitGroup

	early         atomic.Pointer[earlyConn] // nil until the first lookup has succeeded
	rediscovering atomic.Bool               // the coordinator was lost, and no dial has reached one since
	reached       atomic.Value              // the address that a dial last reached
	tried         atomic.Value              // the address that a dial last reached, or was cancelled for

	byID         atomic.Bool      // the latest coordinator accepts commits by topic id
	outsideLimit wire.CommitLimit // limits the size of CommitOutside's requests; guarded by outside.turn

	mu     sync.Mutex
	errs   [3]error        // each connection's last error; nil once it recovers
	latest membership.Lane // the connection that failed last
}

// A Delivery is an input for the membership state machine. It is valid only
// while [Client.Current] returns true.
type Delivery struct {
	Input membership.Input // a Replied or Disconnected input, or a Tick input if Held is true
	// Held says that a connected coordinator is holding a JoinGroup or
	// SyncGroup request, as it does while it waits for other members.
	Held  bool
	lane  membership.Lane
	epoch uint64
}

// New returns a client that connects on demand. The client passes each response
// to the deliver function, on the connection's goroutine. It stops doing so
// once Close has been called.
func New(cfg Config, deliver func(Delivery)) *Client {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.TopicID == nil {
		cfg.TopicID, cfg.UnknownID = func(string) (none [16]byte) { return none }, func() {}
	}
	if cfg.Outcome == nil {
		cfg.Outcome = func(kmsg.Key, error) {}
	}

	c := &Client{cfg: cfg, deliver: deliver}
	c.ended, c.end = context.WithCancelCause(context.Background())
	c.offsets = newOffsetConn(c, true)
	c.lags = newOffsetConn(c, false)
	c.outside = newOffsetConn(c, false)

	for i := range c.conns {
		c.conns[i] = newConnection(c, membership.Lane(i))
		c.running.Go(c.conns[i].run)
	}
	return c
}

// CommitsByID reports whether the coordinator accepts commits by topic id, as
// it does from Kafka 4.2 on. The result is valid once offsets have been
// fetched.
func (c *Client) CommitsByID() bool { return c.byID.Load() }

// Send queues a request on its connection. It does not block.
func (c *Client) Send(r membership.Request) { c.conns[r.Lane].add(r) }

// Warm opens the connection for commits early, so that the first commit need
// not wait for it. It does not block, and produces no [Delivery].
func (c *Client) Warm(node int32) {
	c.conns[membership.Offsets].add(membership.Request{Lane: membership.Offsets, Node: node})
}

// Break closes a connection and drops its requests, without waiting. It
// invalidates every earlier [Delivery] from that connection.
func (c *Client) Break(lane membership.Lane) { c.conns[lane].cut() }

// Current reports whether d is still valid, which means that Break has not
// closed d's connection. Call it just before passing d to the state machine.
func (c *Client) Current(d Delivery) bool { return c.conns[d.lane].at() == d.epoch }

// LastError returns the most recent connection error, or nil if that connection
// has recovered.
func (c *Client) LastError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.errs[c.latest]
}

// Addr returns a coordinator's address, or "" if it is unknown.
func (c *Client) Addr(node int32) string { return c.cfg.Brokers.Addr(node) }

// Close closes all connections. It waits until all requests have ended and the
// delivery callback has returned.
func (c *Client) Close() {
	c.end(errClosed)
	for _, connection := range c.conns {
		connection.cut()
	}
	c.running.Wait()

	c.offsets.close()
	c.lags.close()
	c.outside.close()
}

// noteResult records the result of a connection's latest request.
func (c *Client) noteResult(lane membership.Lane, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.errs[lane] = err
	if err != nil {
		c.latest = lane
	}
}
