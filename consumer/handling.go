package consumer

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// handling is what a partition's goroutine needs to have records handled, whoever it works for: a member of a group, or a reader.
type handling struct {
	steering
	at           strategy.TopicPartition
	place        *Place
	policy       *FailurePolicy
	interceptors []sarama.ConsumerInterceptor
	observe      func(Event)
	fail         func(error) // ends Run
	log          *slog.Logger
	positions    *positions
	obstacles    *obstacles
	failingTime  time.Duration // after which retries count against readiness

	ctx      context.Context // the handlers'
	reading  context.Context // ends when the record in work is to be the last one
	stopping atomic.Bool     // as reading says, and cheaper
	progress partition.Progress

	limit *limit // nil: none
}

// A limit is where records are not handled any more. It is for the partition's goroutine.
type limit struct {
	offset int64 // none if it is not known
	time   int64 // in milliseconds, none if it does not matter
	at     int64 // offset of the first record that was beyond, none before there is one
}

// passed says whether a record is beyond the limit.
func (l *limit) passed(r *fetch.Record) bool {
	if (l.offset == none || r.Offset < l.offset) && (l.time == none || r.Timestamp < l.time) {
		return false
	}
	l.at = r.Offset
	return true
}

// An owner commits for the messages that it has made.
type owner interface {
	commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error
}

func (w *handling) init(at strategy.TopicPartition, o owner, policy *FailurePolicy, interceptors []sarama.ConsumerInterceptor) {
	w.at, w.policy, w.interceptors = at, policy, interceptors
	w.place = &Place{Topic: at.Topic, Partition: at.Partition, owner: o}
	w.nudge = make(chan struct{}, 1)
	w.progress.Init()
}
