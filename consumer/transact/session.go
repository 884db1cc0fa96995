package transact

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// A Handler makes results of records of one partition, which it gives to out. It is called as a [consumer.BatchHandler] is. Nil has them written
// with the offset behind the batch, once; an error has nothing written, and what happens then is for Consumer.Failure to say. That it
// returned nil does not say that the results are committed yet, but they will be unless the partition goes to somebody else, who then makes them
// anew.
type Handler func(ctx context.Context, b *consumer.Batch, out *Output) error

// A Session is a member of a group that reads, transforms and writes. It is made by [New] and runs once. Its methods are safe for concurrent use.
type Session struct {
	cfg        Config
	consumer   *consumer.Consumer
	user       callbacks.Callbacks
	log        *slog.Logger
	id         string // transactional
	gathered   *gathered
	producer   *producer // the committing goroutine's, nil while there is none
	unfinished bool      // a transaction may be open; the committing goroutine's
	budget     budget    // the committing goroutine's
	windows    windows   // the committing goroutine's
	nameless   bool      // a test has the group's coordinator not told who commits
	midway     func()    // a test's, called when results are written and not committed yet; may be nil

	stopped context.Context // ends with Stop
	stop    context.CancelFunc
}

// New checks the configuration, all of it, and connects to nothing yet.
func New(cfg Config) (*Session, error) {
	err := cfg.validate()
	s := &Session{cfg: cfg, user: cfg.Consumer.Callbacks, gathered: newGathered(&cfg), id: cfg.Prefix + "-" + rand.Text()}
	s.stopped, s.stop = context.WithCancel(context.Background())
	s.budget, s.windows = newBudget(cfg.Timeout), windows{}
	inner := cfg.Consumer
	inner.Callbacks = guard{s}
	c, consumerErr := consumer.New(inner)
	if err := errors.Join(err, consumerErr); err != nil {
		return nil, err
	}
	s.consumer = c
	s.log = cfg.Consumer.Logger.With("group", cfg.Consumer.Group, "transactional_id", s.id)
	return s, nil
}

// Consumer returns the consumer that reads: to ask it how it is, or to have it stop, drain or close, after which Run returns. Nothing of this
// session's is to be committed through it.
func (s *Session) Consumer() *consumer.Consumer { return s.consumer }

// Stop has Run return in good order, and does not wait for it.
func (s *Session) Stop() {
	s.stop()
	s.consumer.Stop()
}

// TransactionalID returns the id of the session's transactions, by which Kafka's tools know them.
func (s *Session) TransactionalID() string { return s.id }

// Run joins the group and has records processed by h until ctx ends, [Session.Stop] is called, or something happens that trying again does not
// mend. It returns what [consumer.Consumer.Run] does, and why nothing can be written or committed any more: [ErrUnauthorized],
// [ErrTransactionTimeout] or [ErrOldBrokers], a [*ProduceError], or what else it is. When it returns, nothing of it runs any more, and no
// connection is left. It has aborted an open transaction, if the brokers let it.
func (s *Session) Run(ctx context.Context, h Handler) error {
	if h == nil {
		return errors.New("transact: Run needs a handler")
	}
	if !s.gathered.begin() {
		return consumer.ErrRan
	}
	if err := s.begin(ctx); err != nil || s.producer == nil {
		s.gathered.fail(err) // for Ready
		return err
	}
	committing, end := context.WithCancelCause(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { s.commit(committing) })
	err := s.consumer.RunBatches(ctx, s.batches(h))
	end(errOver) // by now all partitions were given up, with all that was to be committed
	running.Wait()
	return errors.Join(s.gathered.failure(), err)
}

// begin makes the first producer, so that a member that cannot write does not join. There is none if the session is to end before.
func (s *Session) begin(ctx context.Context) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.stopped, cancel)()
	if err = s.connect(ctx); ctx.Err() != nil {
		return nil
	}
	return err
}

// batches is what the consumer calls.
func (s *Session) batches(h Handler) consumer.BatchHandler {
	return func(ctx context.Context, b *consumer.Batch) error {
		at := b.At()
		term, err := s.gathered.admit(ctx, at)
		if err != nil {
			return err
		}
		first, next := b.Offsets()
		out := &Output{from: at, first: first, most: s.cfg.Consumer.Sarama.Producer.MaxMessageBytes}
		defer out.end()
		if err := h(ctx, b, out); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		p := &part{at: at, term: term, first: first, next: next, records: len(b.Messages)}
		p.messages, p.bytes = out.end()
		return s.gathered.add(p)
	}
}
