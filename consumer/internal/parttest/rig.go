// Package parttest gives the tests of one part of a consumer the parts below
// it, on a fake cluster and virtual time. No group protocol runs.
package parttest

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// The rig's group, and its topic of two partitions with ten records each.
const (
	Group = "billing"
	Topic = "orders"
)

// At returns a partition of the topic.
func At(n int32) strategy.TopicPartition { return strategy.TopicPartition{Topic: Topic, Partition: n} }

// A Rig holds the parts that a member and a reader have in common.
type Rig struct {
	*Journal
	Cluster   *fakecluster.Cluster
	Sarama    *sarama.Config
	Log       *slog.Logger
	Metadata  *topics.Cache
	Fetcher   *fetch.Fetcher
	Client    *groupclient.Client
	Shutdown  *shutdown.State
	Positions partition.Positions
	Problems  readiness.Problems

	// Handle is the application's handler. It returns false to leave the record
	// unprocessed, and stop.
	Handle func(p *partition.Partition, offset int64) bool
	// Report receives the fetcher's reports.
	Report func(fetch.Report)
}

// Run runs a test with a new rig.
func Run(t *testing.T, test func(*Rig)) {
	t.Helper()
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := &Rig{
			Journal: &Journal{T: t}, Cluster: fakecluster.New(t, fakecluster.Options{}), Sarama: sarama.NewConfig(),
			Log: slog.New(slog.DiscardHandler), Shutdown: shutdown.New(t.Context(), 30*time.Second, 5*time.Second),
			Handle: func(*partition.Partition, int64) bool { return true }, Report: func(fetch.Report) {},
		}
		defer r.Cluster.Close()
		r.Cluster.CreateTopic(Topic, 2)
		r.Cluster.Produce(At(0), 10)
		r.Cluster.Produce(At(1), 10)

		r.connect()
		defer r.Metadata.Close()
		defer r.Client.Close()
		defer r.Fetcher.Close()
		defer r.Shutdown.Release()

		test(r)
	})
}

func (r *Rig) connect() {
	r.Sarama.Version = sarama.MaxVersion
	r.Sarama.Net.Proxy.Enable, r.Sarama.Net.Proxy.Dialer = true, r.Cluster.NewClient("rig")
	brokers := conn.NewDirectory([]string{fakecluster.Bootstrap})
	r.Metadata = topics.NewCache(r.Sarama, brokers, r.Fail)
	r.Client = groupclient.New(groupclient.Config{
		Sarama: r.Sarama, Brokers: brokers, Group: Group, Logger: r.Log, Request: r.Sarama.Net.ReadTimeout,
		TopicID: r.Metadata.ID, UnknownID: r.Metadata.RefreshSoon,
	}, func(groupclient.Delivery) {})

	var err error
	r.Fetcher, err = fetch.New(fetch.Config{
		Sarama: r.Sarama, Brokers: brokers, Metadata: r.Metadata.Responses(), TopicID: r.Metadata.ID, Logger: r.Log,
		Report: func(report fetch.Report) { r.Report(report) },
	})
	r.Is(err, nil)
}

// TopicEvents returns events that write to the journal.
func (r *Rig) TopicEvents() topics.Events {
	return topics.Events{
		Missing:     func(topic string) { r.Notef("missing %s", topic) },
		Found:       func(topic string, _ int32) { r.Notef("found %s", topic) },
		Recreated:   func(topic string, _ int32) { r.Notef("recreated %s", topic) },
		Unavailable: func(topic string, _ error) { r.Notef("unavailable %s", topic) },
	}
}

// TableOptions returns the options of a table that starts partitions at their
// earliest record. Call it at most once.
func (r *Rig) TableOptions() partition.Options {
	subscription, err := topics.NewSubscription([]string{Topic}, nil, nil)
	r.Is(err, nil)
	watcher := topics.NewWatcher(r.Metadata, topics.Options{
		Subscription: subscription, Interval: time.Second, Log: r.Log, Events: r.TopicEvents(),
		Owned: func() []strategy.TopicPartitions { return nil }, Changed: func(bool) {},
		Refreshed: func(context.Context) {},
	})
	r.Is(watcher.Start(r.T.Context()), nil)

	return partition.Options{
		Group: Group, RetryInterval: time.Second, Fetcher: r.Fetcher, Client: r.Client, Topics: watcher,
		Starts:    starts.New(starts.Options{Start: callbacks.Start{From: callbacks.FromEarliest}}),
		Guard:     &commitguard.Guard{},
		Positions: &r.Positions, Shutdown: r.Shutdown, Log: r.Log, Fail: r.Fail,
		NewDispatcher: func(w *partition.Worker) partition.Dispatcher { return r.Dispatcher(&w.Partition) },
		Trouble:       func(strategy.TopicPartition, error) {},
		ReadFailed:    func(_ strategy.TopicPartition, err error) { r.Fail(err) },
	}
}

// Dispatcher returns a dispatcher that calls r.Handle for each record.
func (r *Rig) Dispatcher(p *partition.Partition) partition.Dispatcher { return dispatcher{r, p} }

type dispatcher struct {
	rig *Rig
	p   *partition.Partition
}

func (d dispatcher) Dispatch(b *fetch.Batch) bool {
	var record fetch.Record
	b.Read(&record)
	if d.p.Limit != nil && d.p.Limit.Passed(&record, b) {
		return true
	}

	d.p.Delivering(b, record.Offset)
	d.p.Progress.Begin(record.Offset)
	defer d.p.Progress.Idle()
	if d.p.Stopped() || !d.rig.Handle(d.p, record.Offset) {
		return false
	}
	d.p.Progress.Advance(record.Offset + 1)
	return true
}

func (dispatcher) Idle()                    {}
func (dispatcher) Changed()                 {}
func (dispatcher) QueuesWhilePaused() bool  { return false }
func (d dispatcher) Oldest() partition.Call { return partition.Call{Offset: d.p.Progress.InFlight()} }
