package saramawrap

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
)

// A connection is the connection that the constructors' group has to its
// coordinator. Sarama would use one connection for both the coordinator and
// fetches, and a broker serves one request of a connection at a time. So a
// waiting JoinGroup would stop that broker's partitions, and a waiting fetch
// would delay each heartbeat and commit.
//
// It is safe for concurrent use.
type connection struct {
	// joins is locked while a member with a running session joins again. The
	// wrapper's requests lock it for reading; see [brokers.connect].
	joins sync.RWMutex

	config  *sarama.Config
	metrics *sharedMetrics

	mu      sync.Mutex
	current *sarama.Broker
	// retired stays open until the next replacement, because Sarama's commits
	// use it until a response tells them of the new coordinator.
	retired  *sarama.Broker
	closed   bool
	users    int       // the running calls of Consume
	lastUsed time.Time // when the last one has returned
}

// sharedMetrics is the client's registry. Closing a connection would unregister
// the metrics that the client's other connections still use.
type sharedMetrics struct {
	metrics.Registry
	unused atomic.Bool // the client is closing too
}

func (m *sharedMetrics) Unregister(name string) {
	if m.unused.Load() {
		m.Registry.Unregister(name)
	}
}

func newConnection(config *sarama.Config) *connection {
	c := &connection{config: new(*config), metrics: &sharedMetrics{Registry: config.MetricRegistry}}
	if config.MetricRegistry != nil {
		c.config.MetricRegistry = c.metrics
	}
	return c
}

// to returns the connection to the coordinator at addr.
func (c *connection) to(addr string) (*sarama.Broker, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, sarama.ErrClosedClient
	}

	if c.current == nil || c.current.Addr() != addr {
		c.replaceLocked(sarama.NewBroker(addr))
	}
	_ = c.current.Open(c.config) // it is open, unless an error has closed it; the request reports a failure
	return c.current, nil
}

func (c *connection) replaceLocked(next *sarama.Broker) {
	if c.retired != nil {
		closeSoon(c.retired)
	}
	c.current, c.retired = next, c.current
}

// closeSoon does not wait, because Close waits for a request that hangs.
func closeSoon(broker *sarama.Broker) { go func() { _ = broker.Close() }() }

// use precedes a call of Consume, and done follows it. After a pause between two
// calls, use gives the connection up. A broker or a proxy may have closed it
// meanwhile, and Sarama does not repeat a join that fails.
func (c *connection) use() (done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropIfIdleLocked(100 * time.Millisecond)
	c.users++

	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.users--
		c.lastUsed = time.Now()

		// The program may close only its client, which does not know this
		// connection. Until the member expires, Close needs it in order to leave.
		limit := c.config.Consumer.Group.Session.Timeout
		time.AfterFunc(limit, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.dropIfIdleLocked(limit)
		})
	}
}

func (c *connection) dropIfIdleLocked(limit time.Duration) {
	if c.users == 0 && time.Since(c.lastUsed) >= limit {
		c.dropLocked()
	}
}

// dropLocked closes both the current and the retired connection.
func (c *connection) dropLocked() {
	c.replaceLocked(nil)
	c.replaceLocked(nil)
}

// close closes the connection for good. withClient says that the client closes too.
func (c *connection) close(withClient bool) {
	c.metrics.unused.Store(withClient)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.dropLocked()
}

// connect returns a connection for one request to the coordinator. During a
// cooperative join, that is a temporary one, because the join can occupy the
// group's own connection for the whole rebalance timeout. The caller calls
// done.
func (b brokers) connect() (_ *sarama.Broker, done func(), _ error) {
	done = func() {}
	if b.own != nil {
		if !b.own.joins.TryRLock() {
			return b.dial("")
		}
		done = b.own.joins.RUnlock
	}

	coordinator, err := b.client.Coordinator(b.group)
	return coordinator, done, err
}

// dial opens a temporary connection to the coordinator, which done closes. An
// empty clientID stands for the configured one.
func (b brokers) dial(clientID string) (_ *sarama.Broker, done func(), _ error) {
	coordinator, err := b.client.Coordinator(b.group)
	if err != nil {
		return nil, func() {}, err
	}

	config := withOwnMetrics(b.client.Config())
	config.ClientID = cmp.Or(clientID, config.ClientID)
	broker := sarama.NewBroker(coordinator.Addr())
	return broker, func() { closeSoon(broker) }, broker.Open(config)
}

// withOwnMetrics returns a copy of config for connections that close before the
// application's. Closing a connection unregisters the metrics that it shares.
func withOwnMetrics(config *sarama.Config) *sarama.Config {
	own := new(*config)
	own.MetricRegistry = sarama.NewConfig().MetricRegistry
	return own
}
