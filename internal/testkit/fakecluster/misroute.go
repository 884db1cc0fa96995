package fakecluster

import "slices"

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
