package kafkatest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// jars returns the folder with the jars of the configured release. It downloads
// them on first use.
func (c Config) jars() (string, error) {
	if c.Release == "" {
		return jars()
	}
	dir, err := installed("", c.Release)
	if err != nil {
		return "", err
	}
	// Releases before 4.0 include a log4j binding. It would override
	// slf4j-simple and log nothing, because log4j is not configured.
	bindings, err := filepath.Glob(filepath.Join(dir, "slf4j-*4j*.jar"))
	for _, jar := range bindings {
		err = errors.Join(err, os.RemoveAll(jar))
	}
	return dir, err
}

// zooKeeper reports whether the release is too old for KRaft.
func (c Config) zooKeeper() bool { return strings.HasPrefix(c.Release, "2.") }

// useZooKeeper converts a KRaft broker's properties for use with ZooKeeper.
// ZooKeeper listens on the port reserved for the first controller.
func (c *Cluster) useZooKeeper(p map[string]string) {
	p["broker.id"], p["listeners"] = p["node.id"], p["advertised.listeners"]
	p["zookeeper.connect"] = fmt.Sprintf("127.0.0.1:%d", c.brokers[0].controllerPort)
	// The brokers do not wait for ZooKeeper to start.
	p["zookeeper.connection.timeout.ms"] = strconv.FormatInt(patience.Milliseconds(), 10)
	p["zookeeper.session.timeout.ms"] = "30000"
	for _, key := range []string{"node.id", "process.roles", "controller.quorum.voters", "controller.listener.names"} {
		delete(p, key)
	}
}

// startZooKeeper runs the release's bundled ZooKeeper until the test ends.
func (c *Cluster) startZooKeeper() error {
	if len(c.config.Users) > 0 {
		return errors.New("a cluster with ZooKeeper cannot have users; leave Config.Users empty")
	}
	z := &broker{dir: c.dir}
	settings := fmt.Appendf(nil, "dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\nforceSync=no\n",
		z.path("zookeeper"), c.brokers[0].controllerPort)
	if err := os.WriteFile(z.path("zoo.cfg"), settings, 0o600); err != nil {
		return err
	}
	log, err := os.Create(z.path("log"))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor
	options := []string{"-Dzookeeper.jmx.log4j.disable=true"}
	cmd := java(classPath(c.libs), options, "org.apache.zookeeper.server.ZooKeeperServerMain", z.path("zoo.cfg"))
	cmd.Stdout, cmd.Stderr = log, log
	c.t.Cleanup(func() {
		if !z.running() {
			c.t.Errorf("kafkatest: ZooKeeper is not running:\n%s", z.tail())
		}
		z.kill()
	})
	return z.run(cmd)
}
