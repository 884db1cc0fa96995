package kafkatest

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
)

// Java returns a command that runs a class from Kafka's jars or from
// [Config.ClassPath].
func (c *Cluster) Java(class string, args ...string) *exec.Cmd {
	return java(classPath(c.libs, c.config.ClassPath...), share(), class, args...)
}

// Tool runs a Kafka class and returns its standard output. An error includes
// its standard error. The process is killed when ctx ends. Tool is safe for
// concurrent use.
func (c *Cluster) Tool(ctx context.Context, class string, args ...string) (string, error) {
	cmd := c.Java(class, args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	runtime.LockOSThread() // Linux kills the child if the thread that started it exits
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return "", fmt.Errorf("%s: %w", class, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = signal(cmd, syscall.SIGKILL) })
	err := cmd.Wait()
	stop()
	switch {
	case err == nil:
		return out.String(), nil
	case ctx.Err() != nil:
		return out.String(), fmt.Errorf("%s: %w", class, ctx.Err())
	}
	return out.String(), fmt.Errorf("%s: %w\n%s", class, err, strings.TrimSpace(errs.String()+"\n"+out.String()))
}

// ConsumerGroups runs kafka-consumer-groups with the cluster's addresses.
func (c *Cluster) ConsumerGroups(ctx context.Context, args ...string) (string, error) {
	return c.Tool(ctx, "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand", c.bootstrap(args)...)
}

// ConsoleConsumer runs kafka-console-consumer with the cluster's addresses. The
// tool stops after --max-messages records, or when ctx ends.
func (c *Cluster) ConsoleConsumer(ctx context.Context, args ...string) (string, error) {
	return c.Tool(ctx, "org.apache.kafka.tools.consumer.ConsoleConsumer", c.bootstrap(args)...)
}

func (c *Cluster) bootstrap(args []string) []string {
	return append([]string{"--bootstrap-server", strings.Join(c.Addrs(), ",")}, args...)
}
