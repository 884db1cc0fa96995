// This file has the applications that the model test runs.

package databases

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/consumer/saramawrap"
)

// A program is one way to use a Member.
type program struct {
	name string
	// run returns when the process fails or ctx ends.
	run func(*instance, context.Context) error
	// spans is true if it passes Spans, and never goes to the stored offset itself.
	spans bool
	// filters is true if it stores nothing for some records.
	filters bool
	// gathers is true if it passes only the last of the records that it stores.
	gathers bool
	// refused is true if it cannot be safe, and must end before its first write.
	refused bool
}

var programs = []program{
	{name: "Run/Message", run: (*instance).runMessages, filters: true},
	{name: "Run/gathered Span", run: (*instance).runGathering, spans: true},
	{name: "Run/gathered last Message", run: (*instance).runGatheringMessages, gathers: true},
	{name: "RunBatches/Batch", run: inBatches((*instance).storeBatch)},
	{name: "RunBatches/part as Span", run: inBatches((*instance).storePart), spans: true},
	{name: "RunBatches/Span for each record", run: inBatches((*instance).storeOneByOne), spans: true},
	{name: "RunBatches/last Message", run: inBatches((*instance).storeLast), refused: true},
	{name: "Poll/Batch", run: inPolls((*instance).storeBatch, false)},
	{name: "Poll/Batch without GiveBack", run: inPolls((*instance).storeBatch, true)},
	{name: "Poll/Batch with retries", run: inPolls((*instance).storeRetrying, false)},
	{name: "Poll/part as Span", run: inPolls((*instance).storePart, false), spans: true},
	{name: "Poll/Span for each record", run: inPolls((*instance).storeOneByOne, false), spans: true},
	{name: "Poll/last Message", run: inPolls((*instance).storeLast, false), refused: true},
	{name: "saramagroup/Span", run: inSaramaGroup(claimHandler{}), spans: true},
	{name: "saramagroup/Span with ResetOffset", run: inSaramaGroup(claimHandler{resets: true})},
	{name: "saramagroup/Span ignoring refusals", run: inSaramaGroup(claimHandler{ignores: true}), spans: true},
	{name: "saramagroup/Span with few marks", run: inSaramaGroup(claimHandler{marksRarely: true}), spans: true},
	{name: "saramagroup/own type", run: inSaramaGroup(claimHandler{ownType: true}), spans: true},
	{name: "saramagroup/last Message", run: inSaramaGroup(claimHandler{lastMessage: true}), refused: true},
	{name: "saramawrap/Span", run: inGroup(newWrappedGroup, claimHandler{}), refused: true},
}

// start makes the process's consumer, which stops when ctx ends.
func (p *instance) start(ctx context.Context) context.Context {
	var err error
	p.consumer, err = consumer.New(p.config)
	if err != nil {
		panic(err)
	}
	context.AfterFunc(ctx, p.consumer.Stop)
	return context.WithoutCancel(ctx)
}

func (p *instance) runMessages(ctx context.Context) error {
	ctx = p.start(ctx)
	return p.consumer.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
		if isFiltered(m.Offset) {
			return nil
		}
		return p.store(ctx, m, m.Offset, m.Offset+1)
	})
}

// runGathering stores three records at a time. It keeps them after an
// error, and forgets them only when their partition is assigned.
func (p *instance) runGathering(ctx context.Context) error {
	var gathered [modelPartitions][]int64
	p.forgetOnAssign(&gathered)
	p.neverSeeks = true

	ctx = p.start(ctx)
	return p.consumer.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
		if m.Attempt() == 1 {
			gathered[m.Partition] = append(gathered[m.Partition], m.Offset)
		}
		offsets := gathered[m.Partition]
		if len(offsets) < 3 && m.Offset+1 < p.produced[m.Partition].Load() {
			return nil
		}

		err := p.storeEach(ctx, span(m.Partition, slices.Min(offsets), slices.Max(offsets)+1), offsets)
		if err == nil {
			gathered[m.Partition] = nil
		}
		return err
	})
}

// runGatheringMessages stores three records at a time, and passes the last one.
// It sometimes seeks back, and keeps what it has gathered.
func (p *instance) runGatheringMessages(ctx context.Context) error {
	var gathered [modelPartitions][]int64
	p.forgetOnAssign(&gathered)
	p.neverSeeks = true

	ctx = p.start(ctx)
	return p.consumer.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
		if p.drawFault(1, 12) == 1 {
			return m.Seek(fromOffset(max(0, m.Offset-p.draw(5))))
		}

		offsets := append(slices.Clone(gathered[m.Partition]), m.Offset)
		if len(offsets) < 3 && m.Offset+1 < p.produced[m.Partition].Load() {
			gathered[m.Partition] = offsets
			return nil
		}

		err := p.storeEach(ctx, m, offsets)
		if err == nil {
			gathered[m.Partition] = nil
		}
		return err
	})
}

func (p *instance) forgetOnAssign(gathered *[modelPartitions][]int64) {
	forget := func(_ context.Context, a *callbacks.Assignment) error {
		for partition := range callbacks.Each(a.Added) {
			gathered[partition.Partition] = nil
		}
		return nil
	}
	p.config.Callbacks = callbacks.Chain(p.member, callbacks.Funcs{OnAssign: forget})
}

// A batchStore stores the results of a batch.
type batchStore func(p *instance, ctx context.Context, b *consumer.Batch) error

func (p *instance) storeBatch(ctx context.Context, b *consumer.Batch) error {
	first, next := b.Offsets()
	return p.store(ctx, b, first, next)
}

// storeRetrying retries every error but a StoredError or a BehindError, even once
// the consumer has ended.
func (p *instance) storeRetrying(ctx context.Context, b *consumer.Batch) error {
	for {
		err := p.storeBatch(ctx, b)
		if _, givesBack := storedOffset(err); err == nil || givesBack {
			return err
		}
		time.Sleep(backoff)
	}
}

func (p *instance) storeLast(ctx context.Context, b *consumer.Batch) error {
	first, next := b.Offsets()
	return p.store(ctx, &b.Messages[len(b.Messages)-1], first, next)
}

func (p *instance) storeOneByOne(ctx context.Context, b *consumer.Batch) (err error) {
	for offset, next := b.Offsets(); offset < next && err == nil; offset++ {
		err = p.store(ctx, span(b.Partition, offset, offset+1), offset, offset+1)
	}
	return err
}

// storePart finishes some records, and seeks to the rest.
func (p *instance) storePart(ctx context.Context, b *consumer.Batch) error {
	first, next := b.Offsets()
	rest := first + 1 + p.draw(next-first)

	err := p.store(ctx, span(b.Partition, first, rest), first, rest)
	if err != nil || rest == next {
		return err
	}
	return b.Messages[0].Seek(fromOffset(rest))
}

func inBatches(store batchStore) func(*instance, context.Context) error {
	return func(p *instance, ctx context.Context) error {
		p.config.Batch.MaxRecords = 2 + int(p.draw(6))
		p.config.ReuseMessages = p.draw(2) == 0
		ctx = p.start(ctx)
		return p.consumer.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
			return store(p, ctx, b)
		})
	}
}

// inPolls returns a Poll loop that ends a round at its first error. A careless
// one takes ErrRepositioned for harmless, and skips the other batches.
func inPolls(store batchStore, careless bool) func(*instance, context.Context) error {
	return func(p *instance, ctx context.Context) error {
		ctx = p.start(ctx)
		for {
			batches, err := p.consumer.Poll(ctx, 2+int(p.draw(10)))
			if err != nil {
				return p.consumer.Close()
			}

			for i := 0; i < len(batches) && err == nil; i++ {
				err = store(p, ctx, batches[i])
			}
			if err != nil && (!careless || !errors.Is(err, callbacks.ErrRepositioned)) {
				p.consumer.GiveBack()
				time.Sleep(backoff)
			}
		}
	}
}

func inSaramaGroup(style claimHandler) func(*instance, context.Context) error {
	return inGroup(newSaramaGroup, style)
}

func newSaramaGroup(cfg consumer.Config) (sarama.ConsumerGroup, error) {
	options := saramagroup.Options{Callbacks: cfg.Callbacks, Logger: cfg.Logger, GroupProtocol: cfg.GroupProtocol}
	return options.NewConsumerGroup(cfg.Brokers, cfg.Group, cfg.Sarama)
}

func newWrappedGroup(cfg consumer.Config) (sarama.ConsumerGroup, error) {
	options := saramawrap.Options{Callbacks: cfg.Callbacks, Logger: cfg.Logger}
	return options.NewConsumerGroup(cfg.Brokers, cfg.Group, cfg.Sarama)
}

func inGroup(
	newGroup func(consumer.Config) (sarama.ConsumerGroup, error), style claimHandler,
) func(*instance, context.Context) error {
	return func(p *instance, ctx context.Context) error {
		p.neverSeeks = true
		p.config.Sarama.Consumer.Group.Heartbeat.Interval = p.config.HeartbeatInterval
		group, err := newGroup(p.config)
		if err != nil {
			return err
		}

		handler := style
		handler.instance = p
		for err == nil && ctx.Err() == nil {
			err = group.Consume(ctx, p.config.Topics, handler)
		}
		return errors.Join(err, group.Close())
	}
}

// A claimHandler stores a Sarama session's records, a few at a time.
type claimHandler struct {
	*instance
	lastMessage bool // it passes the last one instead of a Span
	resets      bool // it goes to the stored offset after a refusal
	ignores     bool // it goes on after a refusal, if there are more records
	marksRarely bool // a new claim begins before its last Span
	ownType     bool // it passes a type that embeds the Span
}

func (claimHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h claimHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	first := int64(-1)
	for m := range claim.Messages() {
		if first < 0 {
			first = m.Offset
		}
		next := m.Offset + 1
		more := next < h.produced[m.Partition].Load()
		if more && h.draw(2) == 0 {
			continue
		}

		var done sqlstate.Records = span(m.Partition, first, next)
		if h.lastMessage {
			done = consumer.MessageOf(m)
		}
		if h.ownType {
			done = struct{ sqlstate.Span }{span(m.Partition, first, next)}
		}
		err := h.store(session.Context(), done, first, next)
		stored, refused := storedOffset(err)
		if refused && h.resets {
			session.ResetOffset(m.Topic, m.Partition, stored, "")
			session.MarkOffset(m.Topic, m.Partition, stored, "")
		}
		ignored := refused && h.ignores && more
		if err != nil && !ignored {
			return err
		}

		if !h.marksRarely || h.drawFault(2, 3) == 0 {
			session.MarkMessage(m, "")
		}
		first = -1
	}
	return nil
}

// storedOffset returns the stored offset, if err says to go on from there.
func storedOffset(err error) (int64, bool) {
	if behind, ok := errors.AsType[*sqlstate.BehindError](err); ok {
		return behind.Stored, true
	}
	if stored, ok := errors.AsType[*sqlstate.StoredError](err); ok {
		return stored.Stored, true
	}
	return 0, false
}
