package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/subprocess"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A client is a consumer library in one configuration.
type client struct {
	name string
	// start starts a member, which runs until stop is called. Errors after
	// startup are passed to m.fail.
	start func(m *member) (stop func() error, err error)
}

func (c client) String() string { return c.name }

const ours = "assignkit"

// The clients that run in this process.
var (
	assignkitClient   = client{ours, startAssignkit}
	franzClient       = client{"franz-go/cooperative-sticky", startFranz}
	saramaCooperative = saramaClient(sarama.NewBalanceStrategyCooperativeSticky)
	saramaEager       = saramaClient(sarama.NewBalanceStrategySticky)
)

// choose returns assignkit and the clients that -client selects.
func (o *options) choose(list ...client) []client {
	return slices.DeleteFunc(list, func(c client) bool { return c.name != ours && !o.client.MatchString(c.name) })
}

// A member holds one consumer's settings. The client library reports events by
// calling the member's methods, which are safe for concurrent use.
type member struct {
	name    string
	brokers []string
	link    *link  // nil for direct connections
	topic   string // also the group's name
	journal *journal

	consumerProtocol bool          // use KIP-848
	heartbeat        time.Duration // 0 selects the client's default interval
	application
	service *service // nil unless the application has a store

	stop func() error // set once the member runs
}

// deliver reports a processed record.
func (m *member) deliver(partition int32, offset int64) {
	if m.service != nil && !m.service.count(partition, offset) {
		return
	}
	m.journal.deliver(delivery{time.Now(), m.name, partition, offset})
}

// assign reports assigned partitions.
func (m *member) assign(partitions ...int32) { m.journal.own(m.name, partitions, true) }

// revoke reports revoked or lost partitions.
func (m *member) revoke(partitions ...int32) { m.journal.own(m.name, partitions, false) }

// fail reports that the client stopped unexpectedly.
func (m *member) fail(err error) { m.journal.end(fmt.Errorf("member %s: %w", m.name, err)) }

// leavePatience is the timeout for a member to leave the group.
const leavePatience = time.Minute

// leave stops the member and waits for it. After a timeout, it abandons the
// member.
func (m *member) leave() error {
	left := make(chan error, 1)
	go func() { left <- m.stop() }()
	select {
	case err := <-left:
		if err != nil {
			err = fmt.Errorf("member %s, leaving: %w", m.name, err)
		}
		return err
	case <-time.After(leavePatience + 5*time.Second): // a Java member is killed first
		return fmt.Errorf("member %s has not left in %v", m.name, leavePatience)
	}
}

// startAssignkit starts our consumer with its default, cooperative sticky
// assignor.
func startAssignkit(self *member) (stop func() error, err error) {
	conf := consumer.Config{
		Brokers: self.brokers, Group: self.topic, Topics: []string{self.topic}, HeartbeatInterval: self.heartbeat,
		Callbacks: assignkitCallbacks(self), Logger: slog.New(slog.DiscardHandler),
	}
	if self.link != nil {
		conf.Sarama = saramaConfig()
		self.link.install(conf.Sarama)
	}
	if self.consumerProtocol {
		conf.GroupProtocol = consumer.GroupProtocolConsumer
	}
	if self.stateful {
		conf.Callbacks = callbacks.Chain(assignkitState(self.warmUp), conf.Callbacks)
	}
	if self.work != nil {
		conf.Workers = workerCount
	}

	client, err := consumer.New(conf)
	if err != nil {
		return nil, err
	}

	// Cancelling this context stands in for SIGTERM, which would reach all
	// members in this process.
	ctx, signal := context.WithCancel(context.Background())
	if self.signals {
		ctx = client.CloseOn(ctx, signal)
	}
	var running sync.WaitGroup
	running.Go(func() {
		defer signal()
		if err := client.Run(ctx, assignkitHandler(self)); err != nil {
			self.fail(err)
		}
	})

	return func() (err error) {
		if self.signals {
			signal()
		} else {
			err = client.Close()
		}
		running.Wait()
		return err
	}, nil
}

func assignkitHandler(m *member) consumer.Handler {
	return func(_ context.Context, r *consumer.Message) error {
		if m.work != nil {
			m.work()
		}
		m.deliver(r.Partition, r.Offset)
		return nil
	}
}

func assignkitCallbacks(m *member) callbacks.Callbacks {
	return callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			m.assign(numbers(a.Added)...)
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			m.revoke(numbers(r.Removed)...)
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			m.revoke(numbers(l.Removed)...)
			return nil
		},
	}
}

// assignkitState loads state in OnPrepare, and in OnAssign if a partition was
// not prepared.
func assignkitState(warmUp time.Duration) callbacks.Callbacks {
	var prepared sync.Map
	return callbacks.Funcs{
		OnPrepare: func(ctx context.Context, p *callbacks.Preparation) error {
			if !wait.Sleep(ctx, warmUp) {
				return ctx.Err()
			}
			prepared.Store(p.Partition, true)
			return nil
		},
		OnDiscard: func(_ context.Context, p *callbacks.Preparation) error {
			prepared.Delete(p.Partition)
			return nil
		},
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			var load time.Duration
			for p := range callbacks.Each(a.Added) {
				if _, ok := prepared.LoadAndDelete(p); !ok {
					load = warmUp
				}
			}
			time.Sleep(load)
			return nil
		},
	}
}

// numbers returns the partition numbers in list, which has only one topic.
func numbers(list []strategy.TopicPartitions) []int32 {
	var partitions []int32
	for _, tp := range list {
		partitions = append(partitions, tp.Partitions...)
	}
	return partitions
}

// saramaClient returns Sarama's ConsumerGroup with a strategy. Strategies keep
// state, so each member gets a new one.
func saramaClient(newStrategy func() sarama.BalanceStrategy) client {
	start := func(m *member) (func() error, error) { return startSarama(m, newStrategy()) }
	return client{"sarama/" + newStrategy().Name(), start}
}

func saramaConfig() *sarama.Config {
	conf := sarama.NewConfig()
	conf.Version = sarama.MaxVersion
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	return conf
}

func startSarama(self *member, strategy sarama.BalanceStrategy) (stop func() error, err error) {
	conf := saramaConfig()
	conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{strategy}
	if self.link != nil {
		self.link.install(conf)
	}
	if self.heartbeat > 0 {
		conf.Consumer.Group.Heartbeat.Interval = self.heartbeat
	}

	newGroup := sarama.NewConsumerGroup
	if self.service != nil {
		newGroup = self.service.newConsumerGroup
	}
	group, err := newGroup(self.brokers, self.topic, conf)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil { // Consume returns after an eager rebalance or an error
			err := group.Consume(ctx, []string{self.topic}, saramaHandler{self})
			if errors.Is(err, sarama.ErrClosedConsumerGroup) {
				return
			}
		}
	})

	return func() error {
		cancel()
		running.Wait()
		return group.Close()
	}, nil
}

// A saramaHandler reports the start and end of each claim as assign and revoke
// callbacks.
type saramaHandler struct{ m *member }

func (h saramaHandler) Setup(s sarama.ConsumerGroupSession) error {
	if h.m.service != nil {
		h.m.service.session.Store(&s)
	}
	return nil
}

func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	h.m.assign(claim.Partition())
	for message := range claim.Messages() {
		h.m.deliver(message.Partition, message.Offset)
		s.MarkMessage(message, "")
	}
	h.m.revoke(claim.Partition())
	return nil
}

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
