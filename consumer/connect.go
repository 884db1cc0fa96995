package consumer

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A network is what all connections of one Run share.
type network struct {
	conf     *sarama.Config // dials through gate, and counts in registry
	gate     *conn.Gate
	registry *conn.Registry
	brokers  *conn.Directory
}

// open sets the network up. It connects to nothing.
func (n *network) open(ctx context.Context, cfg *Config) error {
	n.conf = cfg.saramaConfig()
	n.gate, n.registry = conn.NewGate(conn.DialerOf(n.conf)), &conn.Registry{Registry: n.conf.MetricRegistry}
	n.conf.Net.Proxy.Enable, n.conf.Net.Proxy.Dialer, n.conf.MetricRegistry = true, n.gate, n.registry
	seeds, err := conn.Canonical(ctx, n.conf, cfg.Brokers)
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	n.brokers = conn.NewDirectory(seeds)
	return nil
}

// unusable explains why the first metadata request failed.
func (n *network) unusable(cfg *Config, err error) error {
	return fmt.Errorf("consumer: none of the brokers %s can be used: %w",
		strings.Join(cfg.Brokers, ", "), conn.ExplainOpen(err, n.conf))
}

// fetchConfig says how to read.
func (n *network) fetchConfig(cfg *Config) fetch.Config {
	conf := n.conf
	c := fetch.Config{
		Sarama:          conf,
		Brokers:         n.brokers,
		Rack:            conf.RackID,
		ReadCommitted:   conf.Consumer.IsolationLevel == sarama.ReadCommitted,
		MinBytes:        conf.Consumer.Fetch.Min,
		MaxBytes:        conf.Consumer.Fetch.MaxBytes,
		PartitionBytes:  conf.Consumer.Fetch.Default,
		MaxWait:         conf.Consumer.MaxWaitTime,
		PartitionBuffer: cfg.PartitionBuffer,
		Buffer:          cfg.Buffer,
		OutOfRange:      fetch.OutOfRange(cfg.OutOfRange),
		ReplicaRefresh:  cfg.TopicInterval,
		// Replace a silent connection well before the partition counts as stalled.
		Timeout: min(max(cfg.StalledAfter/3, time.Second), 5*time.Second),
	}
	if every := conf.Metadata.RefreshFrequency; every > 0 {
		c.Refresh = min(every, 10*time.Second)
	}
	if backoff := conf.Consumer.Retry.Backoff; backoff != saramaDefaults().Consumer.Retry.Backoff {
		c.Backoff, c.MaxBackoff = backoff, backoff
	}
	return c
}

// connect looks at the topics, and makes the lanes and the fetcher. It ends when ctx does.
func (d *driver) connect(ctx context.Context) error {
	if err := d.open(ctx, d.cfg); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { d.gate.Shut(context.Cause(ctx)) })()
	if err := d.topics.begin(ctx); err != nil {
		d.disconnect()
		return d.unusable(d.cfg, err)
	}
	d.lanes = groupclient.New(groupclient.Config{
		Sarama: d.conf, Brokers: d.brokers, Group: d.cfg.Group, Logger: d.log,
		Rebalance: d.cfg.RebalanceTimeout, Request: d.conf.Net.ReadTimeout,
	}, d.deliver)
	c := d.fetchConfig(d.cfg)
	c.TopicID, c.Report, c.Logger = d.topics.id, d.reading, d.log
	var err error
	if d.fetcher, err = fetch.New(c); err != nil {
		d.disconnect()
		return err
	}
	d.plans = newPlanner(d)
	return nil
}

// deliver takes what comes from a lane.
func (d *driver) deliver(in groupclient.Delivery) {
	d.post(func() {
		if d.lanes.Current(in) {
			d.step(in.Input)
		}
	})
}

// hangUp ends reading, and all connections: in that order, or the fetcher would say that brokers cannot be read from.
func (d *driver) hangUp() {
	if d.fetcher != nil {
		d.fetcher.Close()
	}
	d.gate.Shut(ErrNotRunning)
}

// disconnect ends all connections, and what runs on them.
func (d *driver) disconnect() {
	d.hangUp()
	d.topics.lookup.hangUp()
	if d.lanes != nil {
		d.lanes.Close()
	}
	d.registry.Release()
}
