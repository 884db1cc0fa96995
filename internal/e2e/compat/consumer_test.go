//go:build kafka && compat

package compat

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

func cooperative(t *probe) {
	a, b := t.pair(t.config(), t.config())
	t.equal("partitions revoked", a.revoked.Load(), partitions/2)
	_, announced := b.causes.Load("announced")
	t.equal("the new member joined an announced round", announced, true)
	t.must(a.Close())
	t.settle(b)
	t.equal("partitions revoked from the member that stays", b.revoked.Load(), 0)
}

// shortSession cuts a member off during its hand-over.
func shortSession(t *probe) {
	stays := t.join(t.config())
	t.settle(stays)
	cfg := t.config()
	cfg.SessionTimeout = 25 * time.Second
	cfg.Sarama = sarama.NewConfig()
	gate := conn.NewGate(conn.DialerOf(cfg.Sarama))
	cfg.Sarama.Net.Proxy.Enable = true
	cfg.Sarama.Net.Proxy.Dialer = gate
	stops, err := consumer.New(cfg)
	t.must(err)
	ended := make(chan error, 1)
	go func() { ended <- stops.Run(t.Context(), t.handle) }()
	t.await("its share", func() bool { return len(stops.Owned()) > 0 })
	stops.Stop()
	time.Sleep(200 * time.Millisecond) // its JoinGroup has arrived, and the second round has not begun
	gate.Shut(errors.New("cut off"))
	began := time.Now()
	t.await("the others to take over", func() bool { return stays.owned.Load() == partitions })
	took := time.Since(began)
	t.Logf("took %v", took)
	t.equal("the session was short", took < 20*time.Second, t.version.IsAtLeast(sarama.V3_3_2_0))
	t.equal("Run has failed", <-ended != nil, true)
}

func eager(t *probe) {
	cfg := t.config()
	cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
	a, b := t.pair(cfg, cfg)
	t.equal("partitions revoked", a.revoked.Load(), partitions)
	t.must(a.Close())
	t.settle(b)
}

// resume checks that each member starts at its predecessor's commit, automatic
// or manual.
func resume(t *probe) {
	a := t.join(t.config())
	t.settle(a)
	t.must(a.Close())

	t.write()
	cfg := t.config()
	cfg.Commits = consumer.CommitManual
	c, err := consumer.New(cfg)
	t.must(err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	t.must(c.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
		err := errors.Join(m.Commit(ctx), t.handle(ctx, m))
		t.mu.Lock()
		defer t.mu.Unlock()
		if len(t.handled) == len(t.written) {
			c.Stop()
		}
		return err
	}))
	t.handledOnce()
	t.settle(t.join(t.config()))
}

func (t *probe) instance(id string) consumer.Config {
	cfg := t.config()
	cfg.InstanceID = id
	return cfg
}

// static restarts two static members. Restarting the follower causes no
// rebalance. The restarted leader requests a rebalance.
func static(t *probe) {
	a, b := t.pair(t.instance("a"), t.instance("b"))
	generation, owned := a.generation.Load(), b.Owned()
	t.must(b.Close())
	b = t.join(t.instance("b"))
	t.settle(a, b)
	t.equal("generation after the follower's restart", b.generation.Load(), generation)
	t.must(a.Close())
	last := t.instance("a")
	last.LeaveOnClose = consumer.LeaveAlways
	a = t.join(last)
	t.settle(a, b)
	t.equal("partitions after both restarts", b.Owned(), owned)

	t.must(t.client.Admin.CreatePartitions(t.name, partitions+2, nil, false))
	t.await("the restarted members to notice new partitions", func() bool { return a.owned.Load()+b.owned.Load() == partitions+2 })
	_, extra := a.causes.Load("leader_restarted")
	t.equal("the restarted leader asked for a rebalance", extra, true)
	t.must(a.Close())
	t.await("the partitions of the member that left", func() bool { return b.owned.Load() == partitions+2 })
}

func pattern(t *probe) {
	cfg := t.config()
	cfg.Topics, cfg.Pattern = nil, consumer.Pattern{Match: []string{t.name + ".*"}}
	t.settle(t.join(cfg))
	t.client.Create(t, t.name+"-new", 1)
	t.client.Produce(t, t.name+"-new", 0, t.value())
	t.handledOnce()
}

func (t *probe) producer(change func(*sarama.Config)) sarama.SyncProducer {
	conf := kafkatest.ClientConfig()
	change(conf)
	p, err := sarama.NewSyncProducer(t.brokers, conf)
	t.must(err)
	t.Cleanup(func() { p.Close() })
	return p
}

func (t *probe) send(p sarama.SyncProducer, value string) {
	_, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: t.name, Value: sarama.StringEncoder(value)})
	t.must(err)
}

func compression(t *probe) {
	for _, codec := range []sarama.CompressionCodec{sarama.CompressionGZIP, sarama.CompressionSnappy, sarama.CompressionLZ4, sarama.CompressionZSTD} {
		t.send(t.producer(func(c *sarama.Config) { c.Producer.Compression = codec }), t.value())
	}
	t.settle(t.join(t.config()))
}

// reader reads from a timestamp to the end, and then resumes from the offsets
// that it committed.
func reader(t *probe) {
	t.client.Produce(t, t.name, 0, "too early")
	time.Sleep(10 * time.Millisecond) // timestamps count milliseconds
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for _, from := range []callbacks.Start{{From: callbacks.FromTimestamp, Time: time.Now().Add(-5 * time.Millisecond)}, {}} {
		t.write()
		r, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers: t.brokers, Group: t.name, Logger: t.config().Logger,
			Ranges: []consumer.Range{{Topic: t.name, From: from, To: consumer.End{To: consumer.ToNow}}},
		})
		t.must(err)
		t.must(errors.Join(r.Run(ctx, t.handle), ctx.Err()))
		t.handledOnce()
	}
}

// transactions copies a topic with two consecutive transactional sessions. The
// topic begins with an aborted record.
func transactions(t *probe) {
	results := t.config()
	results.Group = "results"
	results.Topics = []string{"results"}
	results.Sarama = sarama.NewConfig()
	results.Sarama.Consumer.IsolationLevel = sarama.ReadCommitted
	t.client.Create(t, "results", 1)
	t.join(results)

	p := t.producer(func(c *sarama.Config) {
		c.Producer.Transaction.ID = "aborter"
		c.Producer.Idempotent = true
		c.Net.MaxOpenRequests = 1
		c.Producer.Transaction.Retry.Max = 300
	})
	t.must(p.BeginTxn())
	t.send(p, "aborted")
	t.must(p.AbortTxn())

	for range 2 {
		s, err := transact.New(transact.Config{Consumer: t.config(), Prefix: t.name})
		t.must(err)
		ended := make(chan error, 1)
		go func() { ended <- s.Run(t.Context(), copyBatch) }()
		if !t.version.IsAtLeast(sarama.V2_5_0_0) {
			t.await("the session to be refused", func() bool { return len(ended) > 0 })
			if err := <-ended; !errors.Is(err, transact.ErrOldBrokers) {
				t.Errorf("got %v, want ErrOldBrokers", err)
			}
			return
		}
		t.write()
		t.await("all results", func() bool { return len(t.handled) >= len(t.written) || len(ended) > 0 })
		s.Stop()
		t.must(<-ended)
		t.handledOnce()
	}
}

func copyBatch(_ context.Context, batch *consumer.Batch, out *transact.Output) error {
	for _, m := range batch.Messages {
		if err := out.Produce(&sarama.ProducerMessage{Topic: "results", Value: sarama.ByteEncoder(m.Value)}); err != nil {
			return err
		}
	}
	return nil
}

// measureLoad checks that a member of a two-member group reads the load reports
// and estimates how many members are needed.
func measureLoad(t *probe) {
	cfg := t.config()
	cfg.Assignors = []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
	a, b := t.pair(cfg, cfg)
	t.await("a count of the members needed", func() bool {
		return a.Stats().Load.MembersNeeded+b.Stats().Load.MembersNeeded > 0
	})
}
