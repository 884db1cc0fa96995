package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

//go:embed driver/AssignDriver.java
var driverSource []byte

// A javaLibrary runs Kafka's assignors in a JVM. Call the open method before
// using these assignors. If open fails, their results have the status
// [Missing]. A javaLibrary is not safe for concurrent use.
type javaLibrary struct {
	megabytes int  // heap limit
	racks     bool // send member and replica racks to the client-side assignors

	problem   error  // the error that the open method returned
	classes   string // the directory of the compiled AssignDriver.java; "" until open succeeds
	classPath string
	process   *javaProcess
}

// peers returns Kafka's client assignors and its KIP-848 broker assignors. A
// broker assignor returns the complete target assignment in one round.
func (j *javaLibrary) peers() []Peer {
	var list []Peer
	for _, name := range []string{"cooperative-sticky", "sticky", "range", "roundrobin", "server-uniform", "server-range"} {
		list = append(list, Peer{
			Library: "java", Assignor: name, Cooperative: name == "cooperative-sticky", Outside: true,
			Prepare: func(ctx context.Context, g *strategy.Group) (Call, error) { return j.prepare(ctx, name, g) },
		})
	}
	return list
}

func wantsJava(peers []Peer) bool {
	return slices.ContainsFunc(peers, func(p Peer) bool { return p.Library == "java" })
}

// open downloads any missing jars and compiles the driver.
func (j *javaLibrary) open(ctx context.Context) error {
	j.classes, j.classPath, j.problem = kafkatest.Compile(ctx, "AssignDriver.java", driverSource)
	return j.problem
}

// prepare starts the JVM if necessary, and sends it the group.
func (j *javaLibrary) prepare(ctx context.Context, name string, g *strategy.Group) (Call, error) {
	switch {
	case j.problem != nil:
		return nil, fmt.Errorf("%w: %w", errMissing, j.problem)
	case j.classes == "":
		return nil, fmt.Errorf("%w: %w", errMissing, errors.New("the library is not open"))
	}
	if j.process == nil {
		p, err := startJava(ctx, j.classPath, j.megabytes)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errMissing, err)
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
