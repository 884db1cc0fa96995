package kafkatest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

// patience is how long brokers may take to respond on a busy machine.
const patience = 2 * time.Minute

// A Cluster is a set of brokers that run until their test ends. Its methods
// fail that test on an error. Call them on the test's goroutine, except for
// Addrs, SecureAddrs and Tool.
type Cluster struct {
	// Authority is the CA that signed the brokers' certificates. It is nil if
	// Config.Users is empty.
	Authority *Authority

	t       testing.TB
	config  Config
	dir     string
	libs    string
	brokers []*broker
}

// Start starts a cluster and waits until all brokers respond, or fails the test
// with the cause. Cleanup kills all processes and removes their files. A failed
// test keeps the files and prints where the logs are. A broker that exits
// unexpectedly fails the test.
func Start(t testing.TB, config Config) *Cluster {
	t.Helper()
	cluster := &Cluster{t: t, config: config}
	brokers := max(1, config.Brokers)
	if brokers != 1 && brokers != 3 {
		t.Fatalf("kafkatest: %d brokers; there can be 1 or 3", brokers)
	}

	var err error
	cluster.libs, err = config.jars()
	if err != nil {
		t.Fatalf("kafkatest: %v", err)
	}
	cluster.dir, err = os.MkdirTemp("", "kafkatest-*")
	if err != nil {
		t.Fatal(err)
	}

	// Cleanups run in reverse order, so the brokers stop before their ports are
	// released.
	ports := reservePorts(t, 4*brokers)
	t.Cleanup(cluster.end)

	if len(config.Users) > 0 {
		cluster.Authority = NewAuthority(t)
	}
	for i := range brokers {
		node := &broker{
			id: i, dir: filepath.Join(cluster.dir, fmt.Sprintf("broker-%d", i)),
			port: ports[3*i], controllerPort: ports[3*i+1], securePort: ports[3*i+2],
		}
		node.mutualPort = ports[3*brokers+i]
		node.otherClasses = config.Release != "" || len(config.ClassPath) > 0
		cluster.brokers = append(cluster.brokers, node)
	}
	if err := cluster.prepare(); err != nil {
		t.Fatalf("kafkatest: %v", err)
	}

	// Start all brokers before waiting for any: their controllers need a
	// quorum.
	for _, b := range cluster.brokers {
		cluster.boot(b)
	}
	cluster.Wait()
	return cluster
}

// prepare writes the files that brokers need to start.
func (c *Cluster) prepare() error {
	for _, b := range c.brokers {
		if err := os.MkdirAll(b.dir, 0o700); err != nil {
			return err
		}
		if c.Authority != nil {
			pair := c.Authority.Issue(c.t, fmt.Sprintf("broker-%d", b.id), time.Time{}, "127.0.0.1", "localhost")
			if err := b.writeKeystore(pair); err != nil {
				return err
			}
		}
		if err := c.writeProperties(b); err != nil {
			return err
		}
	}
	if c.config.zooKeeper() {
		return c.startZooKeeper()
	}
	return c.format()
}

// Addrs returns the plaintext listeners by broker id, including those of
// stopped brokers.
func (c *Cluster) Addrs() []string {
	return c.addrs(func(b *broker) int { return b.port })
}

// SecureAddrs returns the listeners with TLS and SASL, or nil if there are no
// users.
func (c *Cluster) SecureAddrs() []string {
	if c.Authority == nil {
		return nil
	}
	return c.addrs(func(b *broker) int { return b.securePort })
}

// MutualTLSAddrs returns the listeners that authenticate by client certificate
// instead of SASL. The cluster's Authority must have signed the certificate.
// These listeners exist only if Config.Users is not empty.
func (c *Cluster) MutualTLSAddrs() []string {
	return c.addrs(func(b *broker) int { return b.mutualPort })
}

// ControllerAddrs returns the controller listeners, which take plain
// connections.
func (c *Cluster) ControllerAddrs() []string {
	return c.addrs(func(b *broker) int { return b.controllerPort })
}

func (c *Cluster) addrs(port func(*broker) int) []string {
	var addrs []string
	for _, b := range c.brokers {
		addrs = append(addrs, fmt.Sprintf("127.0.0.1:%d", port(b)))
	}
	return addrs
}

// Log returns the path of a broker's log, which has warnings and group events.
func (c *Cluster) Log(id int) string { return c.brokers[id].path("log") }

// Keystore returns the path of a PEM file with a broker's key and certificate.
// It exists only if Config.Users is not empty.
func (c *Cluster) Keystore(id int) string { return c.brokers[id].keystore }

// Turns returns how many brokers of a three-broker cluster a test should kill,
// one after another. With -short it returns 1, because a restart takes seconds.
func Turns() int {
	if testing.Short() {
		return 1
	}
	return 3
}

// Kill kills a broker, as kill -9 does.
func (c *Cluster) Kill(id int) {
	c.t.Helper()
	c.brokers[id].kill()
}

// Stop shuts a broker down gracefully, and waits for it to exit.
func (c *Cluster) Stop(id int) {
	c.t.Helper()
	if err := c.brokers[id].stop(); err != nil {
		c.t.Fatalf("kafkatest: stopping broker %d: %v", id, err)
	}
}

// Restart starts a killed or stopped broker with its existing data, and waits
// until it responds.
func (c *Cluster) Restart(id int) {
	c.t.Helper()
	b := c.brokers[id]
	if b.running() {
		c.t.Fatalf("kafkatest: broker %d runs; Kill or Stop it first", id)
	}
	b.restarted = true
	if err := c.writeProperties(b); err != nil {
		c.t.Fatal(err)
	}
	c.boot(b)
	c.Wait()
}

func (c *Cluster) boot(b *broker) {
	c.t.Helper()
	if err := b.start(c.libs, c.config.ClassPath...); err != nil {
		c.t.Fatalf("kafkatest: starting broker %d: %v", b.id, err)
	}
}

// Wait blocks until each running broker's metadata lists all running brokers,
// and a leader for each of their partitions.
func (c *Cluster) Wait() {
	c.t.Helper()
	var want []int32
	for _, b := range c.brokers {
		if !b.asked {
			want = append(want, int32(b.id))
		}
	}
	deadline := time.Now().Add(patience)
	for _, b := range c.brokers {
		for b.running() {
			err := b.checkMetadata(want)
			if err == nil {
				break
			}
			if time.Now().After(deadline) {
				c.t.Fatalf("kafkatest: broker %d does not answer: %v\n%s", b.id, err, b.tail())
			}
			time.Sleep(50 * time.Millisecond)
		}
		if b.failure() != "" {
			c.t.Fatalf("kafkatest: broker %d has ended; how is said below", b.id) // Cluster.end prints the details
		}
	}
}

// checkMetadata checks that a broker's metadata lists exactly these brokers,
// and a leader for each of their partitions.
func (b *broker) checkMetadata(ids []int32) error {
	conf := sarama.NewConfig()
	conf.Version = sarama.MaxVersion
	conf.Net.DialTimeout = 5 * time.Second
	conf.Net.ReadTimeout = 5 * time.Second
	conf.Net.WriteTimeout = 5 * time.Second

	// Open connects in the background. Connected waits for the outcome.
	conn := sarama.NewBroker(fmt.Sprintf("127.0.0.1:%d", b.port))
	if err := conn.Open(conf); err != nil {
		return err
	}
	if _, err := conn.Connected(); err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	resp, err := conn.GetMetadata(sarama.NewMetadataRequest(conf.Version, nil))
	if err != nil {
		return err
	}

	var got []int32
	for _, other := range resp.Brokers {
		got = append(got, other.ID())
	}
	slices.Sort(got)
	if !slices.Equal(got, ids) {
		return fmt.Errorf("it knows brokers %v, wanted %v", got, ids)
	}

	// A partition can have a leader only if one of its replicas is running.
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			alive := slices.ContainsFunc(p.Replicas, func(id int32) bool { return slices.Contains(ids, id) })
			if alive && !slices.Contains(ids, p.Leader) {
				return fmt.Errorf("%s:%d has no leader", topic.Name, p.ID)
			}
		}
	}
	return nil
}

// end kills the running brokers and removes unneeded files.
func (c *Cluster) end() {
	for _, b := range c.brokers {
		if failure := b.failure(); failure != "" {
			c.t.Errorf("kafkatest: %s", failure)
		}
	}
	for _, b := range c.brokers {
		if b.dump != "" && !c.t.Failed() {
			_ = b.stop() // only a clean shutdown writes the class archive
		}
		b.kill()
	}
	if !c.t.Failed() {
		if err := os.RemoveAll(c.dir); err != nil {
			c.t.Errorf("kafkatest: %v", err)
		}
		return
	}
	var logs []string
	for _, b := range c.brokers {
		logs = append(logs, b.path("log"))
	}
	c.t.Logf("kafkatest: the brokers' files are kept: %s", strings.Join(logs, " "))
}
