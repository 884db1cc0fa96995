package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/pool"
	"github.com/assignkit/assignkit/consumer/internal/process"
)

// A delivery passes a member's records to the application. There are
// implementations for handlers, for Poll and for Sarama handlers.
type delivery interface {
	// properties may be called before bind.
	properties() deliveryProperties
	// bind is called once the member is built, before it runs.
	bind(m *member)
	// dispatcher returns the dispatcher of one partition.
	dispatcher(s *sink, w *partition.Worker) partition.Dispatcher
	// isInUse reports whether the application is there to take records.
	isInUse() bool
	// rebalanceBegan and rebalanceEnded run on the event loop, and must not
	// block.
	rebalanceBegan()
	rebalanceEnded(*loop.Rebalance)
	// late returns the event to report when the application takes too long to
	// finish a revoked partition's records.
	late(e HandlerCancelled) Event
	// end is called once the member has left its group.
	end(m *member) error
}

// deliveryProperties describes how a member must adapt to its [delivery].
type deliveryProperties struct {
	batches  bool // Config.Batch applies
	parallel bool // Config.Workers applies
	reuses   bool // Config.ReuseMessages applies
	polled   bool // the application calls Poll
	marks    bool // a Sarama session decides what is committed

	// outcome is groupclient.Config.Outcome. It may be nil.
	outcome func(kmsg.Key, error)
}

// deliveryDefaults has defaults for all methods of [delivery] but dispatcher.
type deliveryDefaults struct{}

func (deliveryDefaults) bind(*member)                   {}
func (deliveryDefaults) isInUse() bool                  { return true }
func (deliveryDefaults) rebalanceBegan()                {}
func (deliveryDefaults) rebalanceEnded(*loop.Rebalance) {}
func (deliveryDefaults) late(e HandlerCancelled) Event  { return e }
func (deliveryDefaults) end(*member) error              { return nil }

// handlerDelivery calls a handler on each partition's goroutine. Both
// [Consumer] and [Reader] use it.
type handlerDelivery struct {
	deliveryDefaults
	newDispatcher func(*sink) partition.Dispatcher
	batches       bool
}

func (d handlerDelivery) properties() deliveryProperties {
	return deliveryProperties{batches: d.batches, reuses: true}
}

func (d handlerDelivery) dispatcher(s *sink, _ *partition.Worker) partition.Dispatcher {
	return d.newDispatcher(s)
}

// chunk is how many messages are allocated at a time. It is small, so that the
// messages fit the CPU cache. A small size also limits wasted memory, because
// one retained message keeps its whole allocation from being garbage collected.
const chunk = 400

// A sink turns one partition's records into messages, and applies the failure
// policy. Every dispatcher embeds a sink, which provides defaults for the
// methods other than Dispatch.
type sink struct {
	*partition.Partition
	*runner
	// commit commits offsets. epoch is the partition's seek counter at the time
	// when the messages were delivered.
	commit func(ctx context.Context, offsets commit.Offsets, epoch uint64) error
	// seek seeks for the handler of the record at offset. It is nil in a Reader.
	seek func(to callbacks.Start, offset int64, epoch uint64) error

	place *Place           // shared by the messages delivered since the last seek
	watch *meter.Stopwatch // times handler calls on the partition's goroutine; nil if load is not measured
	turn  process.Turn     // of the partition's goroutine
}

func (s *sink) Idle()                 { s.turn.Reset() }
func (*sink) Changed()                {}
func (*sink) QueuesWhilePaused() bool { return false }

func (s *sink) Oldest() partition.Call {
	return partition.Call{Offset: s.Progress.InFlight(), Attempt: s.Progress.Retries()}
}

// noteResult returns a handler's result unchanged. It records a success, which
// counts towards proving a new revision; see [member.watchTrial].
func (s *sink) noteResult(err error) error {
	if err == nil {
		s.recordHandled.set()
	}
	return err
}

// A lease lets a message commit its offset. It holds the seek epoch, a counter
// of the partition's seeks, so that a commit is rejected after a later seek.
type lease struct {
	sink  *sink
	epoch uint64
	call  *pool.Call // the handler call that received the message; set only with Config.Workers
	// reused says that the message's bytes are valid only until it is processed.
	reused bool
}

func (l *lease) commit(ctx context.Context, next int64) error {
	return l.sink.commit(ctx, commit.Offsets{l.sink.At: {Offset: next}}, l.epoch)
}

// ownPlace returns a new [Place] that holds the partition's current seek
// counter.
func (s *sink) ownPlace() Place {
	return Place{Topic: s.At.Topic, Partition: s.At.Partition, lease: lease{sink: s, epoch: s.SeekEpoch.Load()}}
}

// sharedPlace returns a cached Place that many messages share. It replaces the
// Place after a seek, or if the application has modified it.
func (s *sink) sharedPlace() *Place {
	if s.place == nil || !s.isPlace(s.place) {
		s.place = new(s.ownPlace())
		s.place.lease.reused = s.cfg.ReuseMessages
	}
	return s.place
}

// isPlace reports whether p equals the result of [sink.ownPlace]. It runs for
// every record.
func (s *sink) isPlace(p *Place) bool {
	return p.lease.sink == s && p.lease.epoch == s.SeekEpoch.Load() && p.lease.call == nil &&
		p.Partition == s.At.Partition && p.Topic == s.At.Topic
}

// read converts the next n fetched records into messages. It returns fewer if a
// Reader's range ends among them.
func (s *sink) read(fetched *fetch.Batch, n int) []Message {
	return s.readInto(make([]Message, n), fetched)
}

// readInto is like read, but fills the given zero messages.
func (s *sink) readInto(messages []Message, fetched *fetch.Batch) []Message {
	place := s.sharedPlace()
	var record fetch.Record
	var newest int64
	for i := range messages {
		fetched.Read(&record)
		if s.Limit != nil && s.Limit.Passed(&record, fetched) {
			messages = messages[:i]
			break
		}

		// Set the fields in place. A struct literal would be built first and
		// then copied.
		msg := &messages[i]
		msg.Place = place
		msg.Offset, msg.offset = record.Offset, record.Offset
		msg.Key, msg.Value = record.Key, record.Value
		msg.timestamp = record.Timestamp
		newest = max(newest, record.Timestamp)
		if len(record.Headers) > 0 {
			// The next Read overwrites record, so the message cannot point into
			// it.
			headers := record.Headers
			msg.headers = &headers
		}
	}

	if len(messages) > 0 {
		last := messages[len(messages)-1].Offset
		s.Delivering(fetched, last)
		s.NoteTimestamp(newest)
		s.Account.Read(len(messages), last, place.lease.epoch)
	}
	return messages
}

func (s *sink) hasInterceptors() bool {
	return s.cfg.Sarama != nil && len(s.cfg.Sarama.Consumer.Interceptors) > 0
}

// intercept runs Sarama's interceptors, and keeps their changes. It logs a
// panic, as Sarama's own consumers do. If an interceptor exits its goroutine,
// intercept stops the partition, ends Run and returns false.
func (s *sink) intercept(messages []Message) bool {
	if !s.hasInterceptors() {
		return true
	}

	var offset int64
	err := enterCode(func() error {
		for i := range messages {
			msg := &messages[i]
			place := msg.Place
			converted := msg.Sarama()
			offset = msg.offset
			for _, interceptor := range s.cfg.Sarama.Consumer.Interceptors {
				if err := enterInterceptor(interceptor, converted); err != nil {
					if s.cfg.ReuseMessages {
						err = errors.New(err.Error()) // the panic's value may refer to the record
					}
					s.logRepeated(slog.LevelError, "an interceptor failed",
						"partition", name(s.At), "offset", offset, "error", err)
				}
			}

			// Keep the place and the original offset, so that an interceptor
			// cannot change what is committed.
			*msg = *MessageOf(converted)
			msg.Place, msg.offset = place, offset
		}
		return nil
	})

	if err != nil {
		s.Stop()
		s.failRun(&HandlerError{Partition: s.At, Offset: offset, Err: fmt.Errorf("interceptor: %w", err)}, 1)
	}
	return err == nil
}

// resume waits while the partition is paused, and reports whether the record at
// offset may be delivered. It returns false after a seek, or if ctx has ended.
func (s *sink) resume(ctx context.Context, offset int64) bool {
	return s.AwaitResume(ctx, offset, func() { s.problems.Pause(s.Partition) })
}

// reading reports whether the partition's goroutine should keep running.
func (s *sink) reading() bool { return !s.Stopped() && s.Reading.Err() == nil }

// A recordDispatcher calls a [Handler].
type recordDispatcher struct {
	*sink
	handle Handler
}

func recordsTo(h Handler) handlerDelivery {
	return handlerDelivery{newDispatcher: func(s *sink) partition.Dispatcher { return recordDispatcher{s, h} }}
}

func (d recordDispatcher) Dispatch(fetched *fetch.Batch) bool {
	part := d.Partition
	defer part.Progress.Idle()
	defer d.watch.Stop(0)

	backup := newCopier(1)
	defer backup.release()
	messages := d.read(fetched, min(chunk, fetched.Len()))
	memory := d.newOverwriter(messages)
	if !d.intercept(messages) {
		return !part.Stopped()
	}
	d.turn.Resume()

	for i := range messages {
		if part.Stopped() {
			return false
		}

		msg := &messages[i]
		offset := msg.offset
		begun := part.TryBegin(offset)
		if !begun {
			// The partition is paused or repositioned. Waiting is not load.
			d.watch.Stop(0)
			if !d.resume(part.Reading, offset) {
				return d.reading()
			}
		}

		// Messages share their Place, which an earlier handler call may have
		// modified. This call may modify the record too, so save it for
		// retries.
		if !d.isPlace(msg.Place) {
			msg.Place = d.sharedPlace()
		}
		saved := *msg
		backup.save(&saved)

		// Yield while the stopwatch runs: waiting for a processor is part of
		// the load.
		d.watch.Start()
		err := enterRecord(d.sink, d.handle, msg)
		d.turn.YieldIfOver(1)
		if err == nil {
			d.watch.Lap()
			d.recordHandled.set()
			memory.expire(i, i+1)
		} else {
			// The error may refer to the message, and outlives it in events.
			fetched.Keep()

			d.watch.Stop(1)
			original := backup.restore(saved)
			settled := d.settle(err, original, d.call)
			if !settled {
				return false
			}
		}

		d.finish(offset, offset+1)
	}

	return !part.Stopped()
}

// call passes a failed record to the handler again. Load measurement includes
// the time of this retry, but does not count the record a second time.
func (d recordDispatcher) call(one []Message) error {
	d.watch.Start()
	defer d.watch.Stop(0)

	err := enterRecord(d.sink, d.handle, &one[0])
	return d.noteResult(err)
}
