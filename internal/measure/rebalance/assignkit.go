package main

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/sentinel"
	"github.com/assignkit/assignkit/strategy"
)

// assignkitClient returns our consumer with its default, cooperative sticky
// assignor.
func assignkitClient() client {
	return client{ours, []commits{commitAuto, commitAsync, commitSync}, startAssignkit}
}

func startAssignkit(_ context.Context, self *member) (running, error) {
	conf := consumer.Config{
		Brokers: self.brokers, Group: self.group, Topics: []string{self.topic},
		InstanceID: self.instance, HeartbeatInterval: self.heartbeat,
		Callbacks: assignkitCallbacks(self), Observer: assignkitObserver(self), Logger: slog.New(slog.DiscardHandler),
	}
	if self.link != nil {
		conf.Sarama = saramaConfig()
		self.link.install(conf.Sarama)
	}
	if self.consumerProtocol {
		conf.GroupProtocol = consumer.GroupProtocolConsumer
	}
	if self.commits == commitAsync {
		conf.Commits = consumer.CommitManual
	}
	if self.stateful {
		conf.Callbacks = callbacks.Chain(assignkitState(self.warmUp), conf.Callbacks)
	}
	if self.work != nil {
		conf.Workers = workerCount
	}
	if self.Sentinel {
		conf.Sentinel = &sentinel.Sentinel{}
	}
	if self.Nudge {
		conf.Nudge.Listen = "127.0.0.1:0"
	}

	client, err := consumer.New(conf)
	if err != nil {
		return running{}, err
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
		if err := client.Run(ctx, assignkitHandler(client, self)); err != nil {
			self.fail(err)
		}
	}()

	stop := func() (err error) {
		if self.signals {
			signal()
		} else {
			err = client.Close()
		}
		<-done
		return err
	}
	return running{stop: stop, drain: client.Drain}, nil
}

func assignkitHandler(c *consumer.Consumer, m *member) consumer.Handler {
	return func(ctx context.Context, r *consumer.Message) error {
		if m.work != nil {
			m.work()
		}
		m.deliver(r.Partition, r.Offset)
		switch {
		case m.commits == commitAsync:
			m.committing()
			c.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{r.At(): {Offset: r.Offset + 1}}, m.committed)
		case m.commits == commitSync && r.Partition == syncPartition:
			m.committing()
			m.committed(r.Commit(ctx))
		}
		return nil // the record counts as processed even if the commit failed
	}
}

func assignkitCallbacks(m *member) callbacks.Callbacks {
	return callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			m.assign(numbers(a.Added)...)
			return nil
		},
		OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			var err error
			if m.commits == commitAsync && len(r.Positions) > 0 {
				offsets := make(map[strategy.TopicPartition]callbacks.Offset, len(r.Positions))
				for p, next := range r.Positions {
					offsets[p] = callbacks.Offset{Offset: next}
				}
				err = r.Commit(ctx, offsets)
			}
			m.revoke(numbers(r.Removed)...)
			return err
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			m.gone(numbers(l.Removed)...)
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

func assignkitObserver(m *member) consumer.Observer {
	return consumer.ObserverFunc(func(e consumer.Event) {
		switch e := e.(type) {
		case consumer.RebalanceEnded:
			m.generation(e.Generation)
			m.leads(e.Leader)
		case consumer.CommitFailed:
			if m.commits == commitAuto {
				m.commitFailed(e.Err)
			}
		case consumer.SentinelTrouble:
			if e.Err != nil {
				m.fail(e.Err)
			}
		case consumer.HandlerFailed:
			m.fail(errors.New("a handler failed that cannot"))
		}
	})
}

// numbers returns the partition numbers in list, which has only one topic.
func numbers(list []strategy.TopicPartitions) []int32 {
	var partitions []int32
	for _, tp := range list {
		partitions = append(partitions, tp.Partitions...)
	}
	return partitions
}
