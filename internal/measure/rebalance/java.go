package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

//go:embed driver/Member.java
var memberSource []byte

// errNoJava means that the Java client cannot be run, and so is not measured.
var errNoJava = errors.New("java's client cannot be run")

// A javaLibrary holds the compiled driver/Member.java. Its open method compiles
// that file against the brokers' jars.
type javaLibrary struct{ classes, classPath string }

// open compiles driver/Member.java.
func (j *javaLibrary) open(ctx context.Context) (err error) {
	j.classes, j.classPath, err = kafkatest.Compile(ctx, "Member.java", memberSource)
	if err != nil {
		return fmt.Errorf("%w: %w", errNoJava, err)
	}
	return nil
}

// close removes the compiled classes.
func (j *javaLibrary) close() {
	if j.classes != "" {
		_ = os.RemoveAll(j.classes)
	}
}

// javaPrefix begins the name of every Java client.
const javaPrefix = "java/"

// clients returns Java's consumer with the cooperative sticky assignor, and
// with KIP-848. Both process records in the poll loop.
func (j *javaLibrary) clients() []client {
	start := func(protocol string) func(context.Context, *member) (running, error) {
		return func(_ context.Context, m *member) (running, error) { return j.start(m, protocol) }
	}
	return []client{
		{javaPrefix + "cooperative-sticky", []commits{commitAuto, commitAsync, commitSync}, start("classic")},
		{javaPrefix + "consumer", []commits{commitAuto, commitAsync, commitSync}, start("consumer")},
	}
}

func (j *javaLibrary) start(m *member, protocol string) (running, error) {
	if j.classPath == "" {
		return running{}, errNoJava
	}
	cmd := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-Xshare:auto", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-cp", j.classPath, "Member", strings.Join(m.brokers, ","), m.group, m.topic, string(m.commits),
		milliseconds(m.heartbeat), milliseconds(m.revokes), strconv.Itoa(syncPartition), protocol, m.instance)
	return startProcess(cmd, m)
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
