package reusetest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// A Handler gets the messages of one call, from Run or from RunBatches.
type Handler func(ctx context.Context, messages []*consumer.Message) error

// Single adapts h to Run.
func (h Handler) Single(ctx context.Context, m *consumer.Message) error {
	return h(ctx, []*consumer.Message{m})
}

// Batch adapts h to RunBatches.
func (h Handler) Batch(ctx context.Context, b *consumer.Batch) error {
	messages := make([]*consumer.Message, len(b.Messages))
	for i := range messages {
		messages[i] = &b.Messages[i]
	}
	return h(ctx, messages)
}

// Checked returns a handler that checks its messages before and after h, which
// may be nil. The member notes those that h accepts.
func Checked(member *membertest.Member, h Handler) Handler {
	var first sync.Once // one wrong buffer spoils hundreds of records
	report := func(err error) { first.Do(func() { member.T.Errorf("%s: %v", member.Name, err) }) }

	return func(ctx context.Context, messages []*consumer.Message) error {
		again := Watch(report, messages...)
		defer again()

		if h != nil {
			if err := h(ctx, messages); err != nil {
				return err
			}
		}
		for _, m := range messages {
			member.NoteRecord(m.Topic, m.Partition, m.Offset)
		}
		return nil
	}
}

// Find returns the message with an offset, or nil.
func Find(messages []*consumer.Message, offset int64) *consumer.Message {
	i := slices.IndexFunc(messages, func(m *consumer.Message) bool { return m.Offset == offset })
	if i < 0 {
		return nil
	}
	return messages[i]
}

// A Delivery is a way to consume that can reuse messages.
type Delivery struct {
	Name    string
	Batches bool
	Limits  consumer.BatchLimits
}

// Deliveries lists them all. The limited batch is larger than a fetch, and ends
// in the middle of one.
var Deliveries = []Delivery{
	{Name: "Run"},
	{Name: "RunBatches", Batches: true},
	{Name: "limits", Batches: true, Limits: consumer.BatchLimits{MaxRecords: 47, MaxWait: 20 * time.Millisecond}},
}

// Config returns cfg with ReuseMessages and the batch limits. Its buffers are
// small, so that a few hundred records use each of them several times.
func (d Delivery) Config(cfg consumer.Config) consumer.Config {
	cfg.ReuseMessages = true
	cfg.Batch = d.Limits
	cfg.TopicInterval = 4 * time.Second // a short one would empty the pool at once
	cfg.PartitionBuffer = 256 << 10
	cfg.Sarama.Consumer.Fetch.Default = 16 << 10
	return cfg
}

// Start runs a consumer as the member's function, until the test ends.
func (d Delivery) Start(member *membertest.Member, c *consumer.Consumer, h Handler) {
	member.Start(func(ctx context.Context) error {
		if d.Batches {
			return c.RunBatches(ctx, h.Batch)
		}
		return c.Run(ctx, h.Single)
	})
}

// A Hold keeps one handler call running, whatever its context says.
type Hold struct {
	member   *membertest.Member
	released chan struct{}
	entered  bool // guarded by the member's mutex
	left     bool // likewise
}

// NewHold returns a hold for a handler of the member.
func NewHold(member *membertest.Member) *Hold {
	return &Hold{member: member, released: make(chan struct{})}
}

// Enter blocks its first caller until Release or the end of the test, and then
// checks that the messages have not changed.
func (h *Hold) Enter(messages []*consumer.Message) {
	t := h.member.T
	again := Watch(func(err error) { t.Errorf("in the held handler: %v", err) }, messages...)
	var first bool
	h.member.Update(func() {
		first = !h.entered
		h.entered = true
	})
	if !first {
		return
	}

	select {
	case <-h.released:
		again()
	case <-t.Context().Done():
	}
	h.member.Update(func() { h.left = true })
}

// Await waits until a handler is held.
func (h *Hold) Await() {
	h.member.T.Helper()
	h.member.Wait("a handler to be held", func() bool { return h.entered })
}

// Release lets the handler go on, and waits until it has checked its messages.
func (h *Hold) Release() {
	h.member.T.Helper()
	close(h.released)
	h.member.Wait("the held handler's check", func() bool { return h.left })
}
