package main

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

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
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer signal()
		if err := client.Run(ctx, assignkitHandler(self)); err != nil {
			self.fail(err)
		}
	}()

	return func() (err error) {
		if self.signals {
			signal()
		} else {
			err = client.Close()
		}
		<-done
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
			select {
			case <-time.After(warmUp):
				prepared.Store(p.Partition, true)
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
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
