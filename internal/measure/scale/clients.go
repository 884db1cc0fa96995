//go:build unix

package main

import (
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

// A starter starts a member, which runs until ctx ends. The member reports each
// change in its number of partitions. t.running waits for its end.
type starter func(ctx context.Context, t *experiment, change func(partitions int)) error

func startAssignkit(ctx context.Context, trial *experiment, change func(int)) error {
	// The dialer counts the member's traffic.
	saramaConfig := sarama.NewConfig()
	saramaConfig.Net.Proxy.Enable = true
	saramaConfig.Net.Proxy.Dialer = &trial.traffic

	cfg := consumer.Config{
		Brokers: trial.brokers, Group: trial.group, Pattern: consumer.Pattern{Match: []string{pattern}},
		Start: callbacks.Start{From: callbacks.FromLatest}, Sarama: saramaConfig, Logger: slog.New(slog.DiscardHandler),
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				change(strategy.Count(a.Added))
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				change(-strategy.Count(r.Removed))
				return nil
			},
			OnLost: func(_ context.Context, l *callbacks.Loss) error {
				change(-strategy.Count(l.Removed))
				return nil
			},
		},
	}
	if trial.load {
		cfg.Assignors = []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
	}
	if trial.kip848 {
		cfg.GroupProtocol = consumer.GroupProtocolConsumer
	}

	client, err := consumer.New(cfg)
	if err != nil {
		return err
	}

	trial.running.Go(func() {
		err := client.Run(ctx, func(_ context.Context, m *consumer.Message) error {
			trial.received(m.Key)
			return nil
		})
		trial.fail(err)
	})
	return nil
}

func startFranz(ctx context.Context, trial *experiment, change func(int)) error {
	count := func(sign int) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			for _, list := range partitions {
				change(sign * len(list))
			}
		}
	}

	opts := []kgo.Opt{
		kgo.SeedBrokers(trial.brokers...), kgo.ConsumerGroup(trial.group),
		kgo.ConsumeRegex(), kgo.ConsumeTopics("^" + pattern + "$"),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		kgo.FetchMaxWait(500 * time.Millisecond), // Sarama's default
		kgo.Dialer(func(_ context.Context, network, addr string) (net.Conn, error) {
			return trial.traffic.Dial(network, addr)
		}),
		kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(count(-1)), kgo.OnPartitionsLost(count(-1)),
	}
	if trial.kip848 {
		// The client outlives ctx, so that Close can still leave the group.
		//nolint:staticcheck // franz-go looks for this key
		optIn := context.WithValue(context.WithoutCancel(ctx), "opt_in_kafka_next_gen_balancer_beta", true)
		opts = append(opts, kgo.WithContext(optIn))
	}

	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}

	trial.running.Go(func() {
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { trial.received(r.Key) })
		}
	})
	return nil
}

// A traffic is a dialer that counts the bytes of its connections, both ways.
type traffic struct {
	all     atomic.Int64
	lookups atomic.Int64 // of ListOffsets and OffsetFetch
}

func (t *traffic) Dial(network, addr string) (net.Conn, error) {
	c, err := net.Dial(network, addr) //nolint:noctx // Sarama's dialer has no context
	if err != nil {
		return nil, err
	}
	return &countedConn{Conn: c, traffic: t}, nil
}

// A countedConn attributes a response to the latest request on its connection.
type countedConn struct {
	net.Conn
	traffic  *traffic
	unsent   int // the rest of the request that is being written
	isLookup atomic.Bool
}

func (c *countedConn) Write(b []byte) (int, error) {
	const header = 4 + 2 // the length and the API key
	if c.unsent <= 0 && len(b) >= header {
		c.unsent = 4 + int(binary.BigEndian.Uint32(b))
		key := kmsg.Key(binary.BigEndian.Uint16(b[4:]))
		c.isLookup.Store(key == kmsg.ListOffsets || key == kmsg.OffsetFetch)
	}
	c.unsent -= len(b)
	c.count(len(b))
	return c.Conn.Write(b)
}

func (c *countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.count(n)
	return n, err
}

func (c *countedConn) count(n int) {
	c.traffic.all.Add(int64(n))
	if c.isLookup.Load() {
		c.traffic.lookups.Add(int64(n))
	}
}
