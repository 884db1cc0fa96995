package main

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/subprocess"
)

//go:embed driver/Member.java
var memberSource []byte

// javaClient returns Java's consumer. Each member is a JVM that runs
// driver/Member.java.
func (r *runner) javaClient(name string) client {
	return client{name, func(m *member) (func() error, error) { return startJava(r.classPath, m) }}
}

func startJava(classPath string, m *member) (stop func() error, err error) {
	protocol := "classic"
	if m.consumerProtocol {
		protocol = "consumer"
	}
	cmd := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-Xshare:auto",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", classPath, "Member",
		strings.Join(m.brokers, ","), m.topic, protocol, strconv.FormatInt(m.heartbeat.Milliseconds(), 10))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	explain := func(err error) error { return fmt.Errorf("its process: %w: %s", err, bytes.TrimSpace(stderr.Bytes())) }

	process := &subprocess.Process{Cmd: cmd, OnLine: m.forward, OnUnexpectedExit: func(err error) {
		m.fail(explain(errors.Join(errors.New("it has ended"), err)))
	}}
	stop = func() error {
		if err := process.Stop(leavePatience); err != nil {
			return explain(err)
		}
		return nil
	}
	return stop, process.Start()
}

// forward reports the event in a line of driver/Member.java's output.
func (m *member) forward(line string) {
	var kind string
	var partition int32
	var offset, micros int64
	fields, _ := fmt.Sscan(line, &kind, &partition, &offset, &micros) // only a delivery has all four
	switch {
	case kind == "D" && fields == 4:
		m.journal.deliver(delivery{time.UnixMicro(micros), m.name, partition, offset})
	case kind == "A" && fields == 2:
		m.assign(partition)
	case kind == "R" && fields == 2:
		m.revoke(partition)
	default:
		m.fail(fmt.Errorf("its process printed %q", line))
	}
}
