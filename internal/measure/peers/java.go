package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

//go:embed driver/AssignDriver.java
var driverSource []byte

// A javaLibrary runs Kafka's assignors in a JVM. Call the open method before
// using these assignors. A javaLibrary is not safe for concurrent use.
type javaLibrary struct {
	racks bool // send member and replica racks to the client-side assignors

	classes   string // the directory of the compiled AssignDriver.java
	classPath string
	process   *javaProcess
}

// peers returns Kafka's client assignors and its KIP-848 broker assignors. A
// broker assignor returns the complete target assignment in one round.
func (j *javaLibrary) peers() []Peer {
	var list []Peer
	names := []string{"cooperative-sticky", "sticky", "range", "roundrobin", "server-uniform", "server-range"}
	for _, name := range names {
		list = append(list, Peer{
			Library: "java", Assignor: name, Cooperative: name == "cooperative-sticky", Outside: true,
			Prepare: func(g *strategy.Group) (Call, error) { return j.prepare(name, g) },
		})
	}
	return list
}

// open downloads any missing jars and compiles the driver.
func (j *javaLibrary) open(ctx context.Context) (err error) {
	j.classes, j.classPath, err = kafkatest.Compile(ctx, "AssignDriver.java", driverSource)
	return err
}

// prepare starts the JVM if necessary, and sends it the group.
func (j *javaLibrary) prepare(name string, g *strategy.Group) (Call, error) {
	if j.process == nil {
		p, err := startJava(j.classPath)
		if err != nil {
			return nil, err
		}
		j.process = p
	}
	if err := j.process.group(g, j.racks); err != nil {
		return nil, j.stop(err)
	}
	return func(ctx context.Context) (plan, time.Duration, error) {
		p, took, err := j.process.assign(ctx, name)
		var thrown thrownError
		if err != nil && !errors.As(err, &thrown) {
			err = j.stop(err)
		}
		return p, took, err
	}, nil
}

// stop kills the JVM after a failure, and adds its first line of stderr to err.
func (j *javaLibrary) stop(err error) error {
	stderr := j.process.close()
	j.process = nil
	if stderr == "" || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%w: %s", err, stderr)
}

// close kills the JVM and removes the compiled driver. The jars stay cached.
func (j *javaLibrary) close() {
	if j.process != nil {
		_ = j.process.close()
		j.process = nil
	}
	if j.classes != "" {
		_ = os.RemoveAll(j.classes)
		j.classes = ""
	}
}
