//go:build kafka && python && unix

package fleet

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/strategy"
)

const (
	heartbeat = 200 * time.Millisecond
	newcomer  = "newcomer" // name of the member that joins and leaves during faults
)

// A member is one consumer. In a classic group it sends its tier and capacity.
// In a KIP-848 group it sends only its rack, and its name as the instance id.
// The tier and capacity fields must then match testdata/members.yaml.
type member struct {
	name, tier string
	capacity   int32
	rack       string
	// run consumes until ctx ends, and reports each change to the group.
	run func(ctx context.Context, g *group, m member) error
}

func (m member) labels() map[string]string { return map[string]string{"tier": m.tier} }

func runOurs(ctx context.Context, g *group, m member) error {
	report := func(change string, list []strategy.TopicPartitions) error {
		for _, tp := range list {
			g.record(m, change, tp.Topic, tp.Partitions...)
		}
		return nil
	}
	cfg := consumer.Config{
		Brokers: g.cluster.Addrs(), Group: g.name, Topics: g.topics, Sarama: saramaConfig(m),
		HeartbeatInterval: heartbeat, TopicInterval: heartbeat,
		HandOver: consumer.HandOver{Off: m.name == newcomer}, // the newcomer must leave in one rebalance
		Logger:   slog.New(slog.NewTextHandler(g.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error { return report("assigned", a.Added) },
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error { return report("revoked", r.Removed) },
			OnLost:   func(_ context.Context, l *callbacks.Loss) error { return report("lost", l.Removed) },
		},
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if ended, ok := e.(consumer.RebalanceEnded); ok {
				g.leader.Store(ended.LeaderID)
			}
		}),
	}
	if g.classic {
		cfg.Assignors = []strategy.Assignor{g.assignor}
		cfg.Labels = m.labels()
		cfg.Capacity = m.capacity
	} else {
		cfg.GroupProtocol, cfg.InstanceID = consumer.GroupProtocolConsumer, m.name
		cfg.LeaveOnClose = consumer.LeaveAlways
	}
	c, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	g.ours.CompareAndSwap(nil, c)
	defer context.AfterFunc(ctx, c.Stop)()
	return c.Run(context.WithoutCancel(ctx), func(context.Context, *consumer.Message) error { return nil })
}

func runFranz(ctx context.Context, g *group, m member) error {
	report := func(change string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			for topic, partitions := range topics {
				g.record(m, change, topic, partitions...)
			}
		}
	}
	protocol := kgo.ServerSideBalancer()
	if g.classic {
		balancer, err := franzbalancer.New(g.assignor, franzbalancer.Options{Labels: m.labels(), Capacity: m.capacity})
		if err != nil {
			return err
		}
		protocol = kgo.Balancers(balancer)
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(g.cluster.Addrs()...), kgo.ClientID(m.name), kgo.HeartbeatInterval(heartbeat),
		kgo.ConsumerGroup(g.name), kgo.ConsumeTopics(g.topics...), protocol,
		kgo.OnPartitionsAssigned(report("assigned")), kgo.OnPartitionsRevoked(report("revoked")),
		kgo.OnPartitionsLost(report("lost")))
	if err != nil {
		return err
	}
	defer client.Close()
	for err == nil {
		err = client.PollFetches(ctx).Err()
	}
	return err
}

func saramaConfig(m member) *sarama.Config {
	conf := sarama.NewConfig()
	conf.Version, conf.ClientID = sarama.MaxVersion, m.name
	return conf
}

func runSarama(ctx context.Context, g *group, m member) error {
	conf := saramaConfig(m)
	conf.Consumer.Group.Heartbeat.Interval = heartbeat
	// Consume ends if too many rebalances in a row interrupt its SyncGroup.
	conf.Consumer.Group.Rebalance.Retry.Max, conf.Consumer.Group.Rebalance.Retry.Backoff = 100, heartbeat/4
	if strategy.ProtocolOf(g.assignor) == strategy.ProtocolCooperative {
		conf.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}
	options := saramawrap.Options{Assignors: []strategy.Assignor{g.assignor}, Labels: m.labels(), Capacity: m.capacity}
	attachment, err := options.Attach(g.cluster.Addrs(), g.name, conf)
	if err != nil {
		return err
	}
	defer attachment.Close()
	client, err := sarama.NewConsumerGroup(g.cluster.Addrs(), g.name, conf)
	if err != nil {
		return err
	}
	defer client.Close()
	for err == nil && ctx.Err() == nil {
		err = client.Consume(ctx, g.topics, saramaHandler{g, m})
	}
	return err
}

type saramaHandler struct {
	g *group
	m member
}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	h.g.record(h.m, "assigned", claim.Topic(), claim.Partition())
	for range claim.Messages() {
	}
	h.g.record(h.m, "revoked", claim.Topic(), claim.Partition())
	return nil
}

func runJava(ctx context.Context, g *group, m member) error {
	args := g.arguments(m)
	if g.classic {
		args = append(args, "partition.assignment.strategy=io.github.assignkit.ClientAssignor",
			"assignkit.command="+g.process.path("proxy"), "assignkit.strategy="+g.spec(),
			fmt.Sprint("assignkit.timeout.ms=", clientDeadline.Milliseconds()),
			"assignkit.labels=tier="+m.tier, fmt.Sprint("assignkit.capacity=", m.capacity),
			fmt.Sprint("heartbeat.interval.ms=", heartbeat.Milliseconds()))
	}
	return g.runCommand(ctx, m, g.cluster.Java("Member", args...))
}

func runLibrdkafka(ctx context.Context, g *group, m member) error {
	python := filepath.Join(os.Getenv("ASSIGNKIT_PYTHON"), "python3")
	return g.runCommand(ctx, m, exec.Command(python, append([]string{"testdata/member.py"}, g.arguments(m)...)...))
}

// arguments returns the command-line arguments that Member.java and member.py
// share.
func (g *group) arguments(m member) []string {
	args := []string{
		strings.Join(g.topics, ","), "bootstrap.servers=" + g.cluster.Addrs()[0], "group.id=" + g.name,
		"client.id=" + m.name, "client.rack=" + m.rack,
	}
	if !g.classic {
		args = append(args, "group.protocol=consumer", "group.instance.id="+m.name)
	}
	return args
}

// runCommand runs a member process. It records each change that the process
// prints, and acknowledges it with a newline.
func (g *group) runCommand(ctx context.Context, m member, cmd *exec.Cmd) error {
	cmd.Stderr, cmd.WaitDelay = g.t.Output(), time.Second
	in, _ := cmd.StdinPipe() // StdinPipe and StdoutPipe fail only after Start
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { cmd.Process.Kill() })()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var change, topic string
		var number int32
		if _, err := fmt.Sscan(lines.Text(), &change, &topic, &number); err != nil {
			cmd.Process.Kill()
			return errors.Join(fmt.Errorf("line %q: %w", lines.Text(), err), cmd.Wait())
		}
		g.record(m, change, topic, number)
		fmt.Fprintln(in)
	}
	return cmd.Wait()
}
