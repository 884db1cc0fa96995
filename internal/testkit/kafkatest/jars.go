package kafkatest

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Version is the Kafka version that Start runs by default.
const Version = "4.4.0"

// installTimeout bounds the download, which normally takes seconds.
const installTimeout = 5 * time.Minute

//go:embed pom.xml
var pom []byte

// jars returns the folder with Kafka's jars: $ASSIGNKIT_KAFKA_LIBS, or a folder
// in the user's cache. The first call downloads the jars if necessary. Several
// processes may call this function at once.
var jars = sync.OnceValues(func() (string, error) {
	if _, err := exec.LookPath("java"); err != nil {
		return "", fmt.Errorf("real brokers need Java 25 or newer on the path, such as OpenJDK: %w", err)
	}
	return installed(os.Getenv("ASSIGNKIT_KAFKA_LIBS"), Version)
})

// installed returns a folder with the jars of a Kafka version, and downloads
// them if necessary. It uses dir, or the user's cache if dir is empty.
func installed(dir, version string) (string, error) {
	if dir == "" {
		parent, err := cache()
		if err != nil {
			return "", fmt.Errorf("%w; name a folder for the jars of Kafka %s in ASSIGNKIT_KAFKA_LIBS", err, Version)
		}
		dir = filepath.Join(parent, "kafka-"+version)
	}
	server := filepath.Join(dir, "kafka_2.13-"+version+".jar")
	if _, err := os.Stat(server); err == nil {
		return dir, nil
	}
	if err := install(dir, version); err != nil {
		return "", err
	}
	if _, err := os.Stat(server); err != nil {
		return "", fmt.Errorf("kafka is not in %s, although it was installed there: %w", dir, err)
	}
	return dir, nil
}

// install has Maven copy the jars into a new folder, which becomes dir when it is complete.
func install(dir, version string) error {
	mvn, err := exec.LookPath("mvn")
	if err != nil {
		return fmt.Errorf("real brokers need mvn (Apache Maven) on the path to fetch Kafka %s, or its jars in %s: %w", version, dir, err)
	}
	return fill(dir, func(work string) (string, error) {
		if err := os.WriteFile(filepath.Join(work, "pom.xml"), pom, 0o600); err != nil {
			return "", err
		}
		ctx, cancel := context.WithTimeout(context.Background(), installTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, mvn, "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=libs", "-Dkafka.version="+version)
		cmd.Dir = work
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("fetching Kafka %s with mvn: %w\n%s", version, err, strings.TrimSpace(string(out)))
		}
		return filepath.Join(work, "libs"), nil
	})
}

// cache returns a directory in the user's cache. All tests share it for files
// that are slow to create or download.
func cache() (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "assignkit")
	return dir, os.MkdirAll(dir, 0o755)
}

// fill creates dir atomically. The produce function gets an empty work
// directory, and returns the subdirectory that becomes dir. Several processes
// may call fill at once.
func fill(dir string, produce func(work string) (string, error)) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "kafka-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }() // the result has been moved out
	made, err := produce(work)
	if err != nil {
		return err
	}
	err = os.Rename(made, dir)
	if entries, _ := os.ReadDir(dir); len(entries) > 0 { // another process may have won the race
		return nil
	}
	return err
}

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
	options := []string{"-Dzookeeper.jmx.log4j.disable=true"}
	cmd := java(classPath(c.libs), options, "org.apache.zookeeper.server.ZooKeeperServerMain", z.path("zoo.cfg"))
	c.t.Cleanup(func() {
		if !z.running() {
			c.t.Errorf("kafkatest: ZooKeeper is not running:\n%s", z.tail())
		}
		z.kill()
	})
	return z.run(cmd)
}
