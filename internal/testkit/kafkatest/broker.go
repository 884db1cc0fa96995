package kafkatest

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/subprocess"
	"github.com/assignkit/assignkit/internal/wait"
)

// A broker is a Kafka process and its files, which survive restarts.
type broker struct {
	id                               int
	dir                              string
	port, controllerPort, securePort int
	mutualPort                       int
	// otherClasses is set if the broker runs another release or extra jars.
	// Such a broker must not write the JVM's class archive.
	otherClasses bool
	keystore     string // the keystore's path, or "" if there is no TLS listener
	dump         string // where the JVM writes the class archive on exit, or ""

	cmd       *exec.Cmd
	done      chan struct{} // closed when cmd has ended
	ended     time.Time     // the exit time; valid once done is closed
	asked     bool          // the test has stopped or killed the broker on purpose
	restarted bool
}

func (b *broker) path(name string) string { return filepath.Join(b.dir, name) }

// writeKeystore writes the key and the certificate to a single PEM file, as
// Kafka requires.
func (b *broker) writeKeystore(p Pair) error {
	key, err := os.ReadFile(p.Key)
	if err != nil {
		return err
	}
	cert, err := os.ReadFile(p.Cert)
	if err != nil {
		return err
	}
	b.keystore = b.path("keystore.pem")
	return os.WriteFile(b.keystore, append(key, cert...), 0o600)
}

// java returns a command that runs a class with the given JVM options, in its
// own process group. The JIT favours fast start-up, because tests are short.
func java(classPath string, options []string, class string, args ...string) *exec.Cmd {
	all := append([]string{"-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}, options...)
	all = append(all, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classPath, class)
	cmd := exec.Command("java", append(all, args...)...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8") // Java decodes arguments, such as passwords, by the locale
	group(cmd)
	return cmd
}

// classPath lists Kafka's jars first, as the JVM's class archive requires.
func classPath(libs string, extra ...string) string {
	return strings.Join(append([]string{filepath.Join(libs, "*")}, extra...), string(os.PathListSeparator))
}

// groupLines holds the JVM options that make a broker log group events with
// timestamps.
var groupLines = []string{
	"-Dorg.slf4j.simpleLogger.log.org.apache.kafka.coordinator.group.GroupMetadataManager=info", "-Dorg.slf4j.simpleLogger.showThreadName=false",
	"-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dorg.slf4j.simpleLogger.dateTimeFormat=[yyyy-MM-dd HH:mm:ss,SSSXXX]",
}

// start starts the broker's JVM.
func (b *broker) start(libs string, extra ...string) error {
	options := slices.Concat(share(), b.archives(), groupLines)
	return b.run(java(classPath(libs, extra...), options, "kafka.Kafka", b.path("server.properties")))
}

// run starts a process. Its output is added to the log, unless the caller
// has set cmd.Stdout.
func (b *broker) run(cmd *exec.Cmd) error {
	log, err := os.OpenFile(b.path("log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor
	cmd.Stdout, cmd.Stderr = cmp.Or[io.Writer](cmd.Stdout, log), log

	done := make(chan struct{})
	err = subprocess.StartOnThread(cmd, func() {
		b.ended = time.Now()
		close(done)
	})
	if err == nil {
		b.cmd, b.done = cmd, done
		b.asked = false
	}
	return err
}

// running reports whether the process is alive.
func (b *broker) running() bool { return b.cmd != nil && !wait.Closed(b.done) }

// failure describes an unexpected exit, with the end of the log. It returns ""
// if the process is running or was stopped on purpose.
func (b *broker) failure() string {
	if b.cmd == nil || b.asked || b.running() {
		return ""
	}
	return fmt.Sprintf("broker %d ended at %s, though nobody stopped it: %s\n%s", b.id, b.ended.Format(time.StampMilli), b.cmd.ProcessState, b.tail())
}

// kill ends the process at once and waits until it is gone.
func (b *broker) kill() {
	if b.running() {
		b.asked = true
		_ = signal(b.cmd, syscall.SIGKILL) // the process may have just exited
		<-b.done
	}
}

// stop shuts the process down gracefully, and kills it if that takes too long.
func (b *broker) stop() error {
	if !b.running() {
		return errors.New("it does not run")
	}
	b.asked = true
	if err := signal(b.cmd, syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-b.done:
		b.keep()
		return nil
	case <-time.After(patience):
		b.kill()
		return fmt.Errorf("it has not ended within %s\n%s", patience, b.tail())
	}
}

// tail returns the end of the log, for error messages.
func (b *broker) tail() []byte {
	const most = 4 << 10
	text, err := os.ReadFile(b.path("log"))
	if err != nil {
		return []byte(err.Error())
	}
	return bytes.TrimSpace(text[max(0, len(text)-most):])
}

// format creates each broker's data folder by copying a folder that Kafka has
// formatted. Each copy gets the right cluster, node and directory ids.
func (c *Cluster) format() error {
	blank, err := c.blank()
	if err != nil {
		return err
	}
	cluster := uuid()
	for _, b := range c.brokers {
		if err := os.CopyFS(b.path("data"), os.DirFS(blank)); err != nil {
			return err
		}
		meta := fmt.Appendf(nil, "version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n", cluster, b.id, uuid())
		if err := os.WriteFile(filepath.Join(b.path("data"), "meta.properties"), meta, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// blank returns a data folder that Kafka has formatted for the cluster's
// release and users. Formatting needs a JVM, so the result is cached. Several
// processes may call blank at once.
func (c *Cluster) blank() (string, error) {
	dir, err := cache()
	if err != nil {
		dir = c.dir
	}
	key := sha256.Sum256(fmt.Append(nil, c.libs, c.scram()))
	blank := filepath.Join(dir, fmt.Sprintf("kafka-blank-%x", key[:6]))
	if _, err := os.Stat(blank); err == nil {
		return blank, nil
	}
	return blank, fill(blank, func(work string) (string, error) {
		b := *c.brokers[0]
		b.dir = work
		plain := *c
		plain.config.Properties = nil // the storage tool would start any plugins that the properties name
		if err := plain.writeProperties(&b); err != nil {
			return "", err
		}
		args := append([]string{"format", "-t", uuid(), "-c", b.path("server.properties")}, c.scram()...)
		_, err := c.Tool(c.t.Context(), "kafka.tools.StorageTool", args...)
		return b.path("data"), err
	})
}

// uuid returns a random UUID in Kafka's format. It never begins with a dash,
// which would look like an option.
func uuid() string {
	for random := make([]byte, 16); ; {
		_, _ = rand.Read(random) // never fails
		if id := base64.RawURLEncoding.EncodeToString(random); !strings.HasPrefix(id, "-") {
			return id
		}
	}
}
