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

func startAssignkit(_ context.Context, m *member) (running, error) {
	conf := consumer.Config{
		Brokers: m.brokers, Group: m.group, Topics: []string{m.topic}, InstanceID: m.instance, HeartbeatInterval: m.heartbeat,
		Callbacks: assignkitCallbacks(m), Observer: assignkitObserver(m), Logger: slog.New(slog.DiscardHandler),
	}
	if m.link != nil {
		conf.Sarama = saramaConfig()
		m.link.install(conf.Sarama)
	}
	if m.consumerProtocol {
		conf.GroupProtocol = consumer.GroupProtocolConsumer
	}
	if m.commits == commitAsync {
		conf.Commits = consumer.CommitManual
	}
	if m.stateful {
		conf.Callbacks = callbacks.Chain(assignkitState(m.warmUp), conf.Callbacks)
	}
	if m.work != nil {
		conf.Workers = workerCount
	}
	if m.Sentinel {
		conf.Sentinel = &sentinel.Sentinel{}
	}
	if m.Nudge {
		conf.Nudge.Listen = "127.0.0.1:0"
	}
	c, err := consumer.New(conf)
	if err != nil {
		return running{}, err
	}
	ctx, signal := context.WithCancel(context.Background())
	if m.signals {
		ctx = c.CloseOn(ctx, signal)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer signal()
		if err := c.Run(ctx, assignkitHandler(c, m)); err != nil {
			m.fail(err)
		}
	}()
	stop := func() (err error) {
		if m.signals {
			signal()
		} else {
			err = c.Close()
		}
		<-done
		return err
	}
	return running{stop: stop, drain: c.Drain}, nil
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
