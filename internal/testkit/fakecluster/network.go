package fakecluster

import (
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/memconn"
)

// Bootstrap is an address that always works. Like a load balancer, it leads to
// each responsive broker in turn.
const Bootstrap = "bootstrap.invalid:9092"

// A Client simulates one process's network access to the cluster. Use it as
// Sarama's proxy dialer.
type Client struct {
	// Exempt keeps [Cluster.Misroute] from affecting the client. Set it before
	// the first dial.
	Exempt bool

	cluster *Cluster
	name    string

	// Guarded by the cluster's mutex.
	cut      bool
	stale    *state // what metadata responses show, if not nil
	loading  bool   // OffsetFetch gets COORDINATOR_LOAD_IN_PROGRESS
	delays   map[kmsg.Key]time.Duration
	traffic  Traffic
	instant  time.Time // the time of the last request
	requests int       // the number of requests received at the same virtual time as the last request
}

// Traffic counts what a client has exchanged with the brokers.
type Traffic struct {
	Bytes     int
	Received  int // bytes of responses
	Throttled int // fetches that exceeded the quota
	Listed    int // partitions in the Metadata responses
	Leaves    int // requests to leave the group that the coordinator has handled
}

// NewClient returns a Client for a new simulated process. Quotas apply to each
// client separately.
func (c *Cluster) NewClient(name string) *Client {
	return &Client{cluster: c, name: name, delays: map[kmsg.Key]time.Duration{}}
}

// Delay holds the client's further requests of one kind on their way. They
// reach the broker even if the client has closed the connection meanwhile.
func (cl *Client) Delay(key kmsg.Key, d time.Duration) {
	defer cl.cluster.lock()()
	cl.delays[key] = d
}

// FailOffsetFetch sets whether the coordinator responds to the client's
// OffsetFetch requests with COORDINATOR_LOAD_IN_PROGRESS.
func (cl *Client) FailOffsetFetch(fail bool) {
	defer cl.cluster.lock()()
	cl.loading = fail
}

// DialContext connects to a broker. After Cut, it blocks until ctx ends, unless
// [Options.RefuseSilent] is set. Failing at once makes the supposedly crashed
// process keep retrying.
func (cl *Client) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	unlock := cl.cluster.lock()
	blocks := cl.cut && !cl.cluster.options.RefuseSilent
	unlock()
	if blocks {
		<-ctx.Done()
	}
	return cl.Dial(network, addr)
}

// Dial connects to a broker. If no broker has the address any more, the dial
// succeeds but requests get no response.
func (cl *Client) Dial(network, addr string) (net.Conn, error) {
	c := cl.cluster
	defer c.lock()()
	if cl.cut || c.closed {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	foreign := cl.dialNeighbour(addr)
	if foreign != nil {
		return foreign, nil
	}
	b := c.route(addr)
	silent := b == nil || b.silent
	if silent && c.options.RefuseSilent {
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
	}
	return c.accept(cl, b, addr), nil
}

// accept opens a connection to b, which is nil if no broker has the address.
func (c *Cluster) accept(cl *Client, b *broker, addr string) *connection {
	conn := &connection{client: cl, broker: b, silent: b == nil || b.silent, closed: make(chan struct{})}
	conn.keys = map[kmsg.Key]bool{}
	conn.Conn, conn.server = memconn.Pair(memconn.Addr(cl.name), memconn.Addr(addr))
	c.connections[conn] = true
	c.servers.Go(func() { c.serve(conn) })
	return conn
}

// route returns the broker at an address, or nil.
func (c *Cluster) route(addr string) *broker {
	if addr == Bootstrap {
		for range c.brokers {
			c.bootstraps++
			if b := c.brokers[c.bootstraps%len(c.brokers)]; !b.silent {
				return b
			}
		}
	}
	if id := slices.Index(c.state.addrs, addr); id >= 0 {
		return c.brokers[id]
	}
	return nil
}

// Traffic returns what the client has sent so far.
func (cl *Client) Traffic() Traffic {
	defer cl.cluster.lock()()
	return cl.traffic
}

// Silence drops all further traffic on the client's open connections that have
// carried a request with one of the API keys. Without keys, it affects all open
// connections. New connections work.
func (cl *Client) Silence(keys ...kmsg.Key) {
	defer cl.cluster.lock()()
	for conn := range cl.cluster.connections {
		if conn.client == cl && (len(keys) == 0 || slices.ContainsFunc(keys, conn.carried)) {
			conn.silent = true
		}
	}
}

// FreezeMetadata makes the client's metadata requests reach only brokers that
// are behind, until the returned function is called.
func (cl *Client) FreezeMetadata() (catchUp func()) {
	defer cl.cluster.lock()()
	cl.stale = cl.cluster.state.clone()
	return func() {
		defer cl.cluster.lock()()
		cl.stale = nil
	}
}

// Cut closes the client's connections and refuses new ones. To the brokers, the
// process has crashed.
func (cl *Client) Cut() {
	defer cl.cluster.lock()()
	cl.cut = true
	cl.closeConnections()
}

// Reset closes the client's connections. The client can reconnect.
func (cl *Client) Reset() {
	defer cl.cluster.lock()()
	cl.closeConnections()
}

func (cl *Client) closeConnections() {
	for conn := range cl.cluster.connections {
		if conn.client == cl {
			conn.close()
		}
	}
}

// A connection is the client's end of a connection to a broker.
type connection struct {
	net.Conn
	client *Client
	broker *broker  // nil if no broker has the address
	server net.Conn // the broker's end
	once   sync.Once
	closed chan struct{}

	software string // owned by the goroutine that serves the connection

	// Guarded by the cluster's mutex.
	silent  bool
	retired bool              // answers Metadata with REBOOTSTRAP_REQUIRED
	keys    map[kmsg.Key]bool // API keys of the requests received so far
}

func (c *connection) carried(key kmsg.Key) bool { return c.keys[key] }

// close closes the broker's end.
func (c *connection) close() {
	_ = c.server.Close() // close this first, so that an interrupted handler cannot respond
	c.once.Do(func() { close(c.closed) })
}

// Close closes the client's end. The broker still reads the requests sent so far.
func (c *connection) Close() error {
	defer c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// sleep waits for a duration, or until the connection is closed.
func (c *connection) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case <-time.After(d):
	case <-c.closed:
	}
}

// Addr returns a broker's address.
func (c *Cluster) Addr(broker int32) string {
	defer c.lock()()
	return c.state.addrs[broker]
}

// NewNeighbour starts another cluster, whose cluster id, topic ids, record ids
// and addresses differ from c's. The clients of c can reach its addresses. Call
// it at most once; closing c closes the neighbour.
func (c *Cluster) NewNeighbour(o Options) *Cluster {
	n := New(c.t, o)
	defer c.lock()()
	n.id = "neighbour"
	n.records = neighbourBase
	n.topics = neighbourBase
	n.addrs = neighbourBase
	for id := range n.state.addrs {
		n.state.addrs[id] = n.newAddr()
	}
	c.neighbour, c.misrouted = n, map[string]bool{}
	return n
}

// neighbourBase is where a neighbour's ids begin.
const neighbourBase = 1 << 30

// RetireAll is like [Cluster.Retire], but applies to new connections too.
func (c *Cluster) RetireAll() {
	defer c.lock()()
	c.retired = true
}

// Misroute sets whether addresses lead to the neighbour, and closes the open
// connections to them. It does not affect clients that are [Client.Exempt].
func (c *Cluster) Misroute(on bool, addrs ...string) {
	defer c.lock()()
	defer c.neighbour.lock()()
	for _, addr := range addrs {
		c.misrouted[addr] = on
		c.closeAt(addr)
		c.neighbour.closeAt(addr)
	}
}

func (c *Cluster) closeAt(addr string) {
	for conn := range c.connections {
		if conn.RemoteAddr().String() == addr && !conn.client.Exempt {
			conn.close()
		}
	}
}

// dialNeighbour connects to the neighbour if addr leads there, and otherwise
// returns nil. The caller holds the mutex of the client's cluster.
func (cl *Client) dialNeighbour(addr string) *connection {
	c, n := cl.cluster, cl.cluster.neighbour
	if n == nil || cl.Exempt {
		return nil
	}
	defer n.lock()()
	id := slices.Index(n.state.addrs, addr)
	if c.misrouted[addr] {
		id = max(0, slices.Index(c.state.addrs, addr)) % len(n.brokers)
	}
	if id < 0 {
		return nil
	}
	return n.accept(n.NewClient(cl.name), n.brokers[id], addr)
}
