package kafkatest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/transport"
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

// Console runs Kafka's console consumer until leave is called or the test ends.
// It then kills the consumer and passes the consumer's output to the read
// callback, which may be nil.
func (c *Cluster) Console(t testing.TB, read func(out string), args ...string) (leave func()) {
	return member(t, func(ctx context.Context) {
		out, err := c.ConsoleConsumer(ctx, args...)
		if ctx.Err() == nil {
			t.Errorf("%q: %s, %v", args, out, err)
		}
		if read != nil {
			read(out)
		}
	})
}

// Sarama runs a Sarama group member until leave is called or the test ends.
func (c *Cluster) Sarama(t testing.TB, conf *sarama.Config, group string, topics []string, h sarama.ConsumerGroupHandler) (leave func()) {
	t.Helper()
	conf.Version = sarama.MaxVersion
	conf.Consumer.Group.Heartbeat.Interval = 200 * time.Millisecond
	g, err := sarama.NewConsumerGroup(c.Addrs(), group, conf)
	if err != nil {
		t.Fatal(err)
	}
	return member(t, func(ctx context.Context) {
		for ctx.Err() == nil {
			_ = g.Consume(ctx, topics, h) // after an error, the test fails because the group never becomes stable
		}
		_ = g.Close()
	})
}

// member calls run in the background until leave is called or the test ends.
// leave waits for run to return.
func member(t testing.TB, run func(context.Context)) (leave func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	leave = sync.OnceFunc(func() {
		cancel()
		running.Wait()
	})
	t.Cleanup(leave)
	return leave
}

// Compile compiles a Java program against Kafka's jars, into a new folder that
// the caller removes. The returned class path has both the program and the
// jars.
func Compile(ctx context.Context, file string, source []byte) (folder, classPath string, err error) {
	libs, err := jars()
	if err != nil {
		return "", "", err
	}
	if _, err := exec.LookPath("javac"); err != nil {
		return "", "", fmt.Errorf("%w: install a JDK of version 25 or newer", err)
	}
	folder, err = os.MkdirTemp("", "assignkit-java-")
	if err != nil {
		return "", "", err
	}
	path, all := filepath.Join(folder, file), filepath.Join(libs, "*")
	if err := os.WriteFile(path, source, 0o600); err != nil {
		return folder, "", err
	}
	// javac exits too soon to benefit from the optimizing JIT. Without
	// -proc:none it searches every jar for annotation processors.
	cmd := exec.CommandContext(ctx, "javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none",
		"-nowarn", "-cp", all, "-d", folder, path)
	cmd.WaitDelay = 5 * time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return folder, "", fmt.Errorf("javac %s: %w: %s", file, err, bytes.TrimSpace(out))
	}
	return folder, all + string(os.PathListSeparator) + folder, nil
}

// ConfigureGroup changes settings of a group, given as name=value. Call it
// before creating the group's topic. Brokers apply metadata in order, so the
// settings are in effect once the topic exists.
func (c *Client) ConfigureGroup(t testing.TB, group string, settings ...string) {
	t.Helper()
	const groupResource = 32
	entries := map[string]sarama.IncrementalAlterConfigsEntry{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		entries[name] = sarama.IncrementalAlterConfigsEntry{Value: &value}
	}
	if err := c.Admin.IncrementalAlterConfig(groupResource, group, entries, false); err != nil {
		t.Fatal(err)
	}
}

// AskCoordinator sends a request of the consumer protocol to a group's
// coordinator, on a new connection.
func AskCoordinator[R kmsg.Response](ctx context.Context, c *Client, group string, request kmsg.Request) (R, error) {
	var none R
	coordinator, err := c.Coordinator(group)
	if err != nil {
		return none, err
	}
	conn, err := transport.Dial(ctx, c.Config(), coordinator.Addr(), patience)
	if err != nil {
		return none, err
	}
	defer conn.Close()
	if request.GetVersion() == 0 { // the caller has not chosen a version
		request.SetVersion(conn.Version(kmsg.Key(request.Key())))
	}
	return transport.Do[R](ctx, conn, request, patience)
}

// DescribeGroup describes a group of the consumer protocol. For a classic group
// it returns sarama.ErrGroupIDNotFound.
func (c *Client) DescribeGroup(ctx context.Context, group string) (*kmsg.ConsumerGroupDescribeResponseGroup, error) {
	request := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}}
	resp, err := AskCoordinator[*kmsg.ConsumerGroupDescribeResponse](ctx, c, group, request)
	if err == nil && resp.Groups[0].ErrorCode != 0 {
		err = sarama.KError(resp.Groups[0].ErrorCode)
	}
	if err != nil {
		_ = c.RefreshCoordinator(group) // the coordinator may have moved
		return nil, err
	}
	return &resp.Groups[0], nil
}
