package databases

import (
	"context"
	"database/sql"
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

const seekRecords = 100

var errCrash = errors.New("crash")

// A seeker finishes a part of each batch, and seeks to the rest before it
// stores the part. Now and then it passes the whole batch instead, or ends its
// member.
type seeker struct {
	t        *testing.T
	db       *database
	random   *rand.Rand
	member   *sqlstate.Member
	consumer *consumer.Consumer
	split    bool // the last batch was passed whole after a seek into it
}

func TestSeededSeeks(t *testing.T) {
	for seed := range uint64(tune.Cases(16)) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			eachDatabase(t, func(t *testing.T, db *database) {
				db.createResults(t)
				store := db.store(t, sqlstate.Config{})
				c := timedCluster(t)
				s := &seeker{t: t, db: db, random: rand.New(rand.NewPCG(seed, 0))}

				for s.stored() < seekRecords && !t.Failed() {
					s.member = store.Member()
					s.run(config(t, c, s.member, "orders"))
				}

				db.wantEachOnce(t, seekRecords)
			})
		})
	}
}

// timedCluster returns a cluster with one partition, and a record each second.
func timedCluster(t *testing.T) *embedded.Cluster {
	c := cluster(t)
	if err := c.Create(t.Context(), embedded.Topic{Name: "orders", Partitions: 1}); err != nil {
		t.Fatal(err)
	}

	messages := make([]*sarama.ProducerMessage, seekRecords)
	first := time.Now().Add(-time.Hour)
	for i := range messages {
		messages[i] = &sarama.ProducerMessage{Topic: "orders", Timestamp: first.Add(time.Duration(i) * time.Second)}
	}
	embeddedtest.Send(t, c.Addrs(), c.Config("writer"), messages...)
	return c
}

func (s *seeker) stored() int64 {
	return s.db.number(s.t, "SELECT coalesce(max(next_offset), 0) FROM assignkit_offsets")
}

func (s *seeker) run(cfg consumer.Config) {
	cfg.Failure = consumer.FailurePolicy{}
	cfg.Callbacks = callbacks.Chain(cfg.Callbacks, callbacks.Funcs{})
	polls := s.random.IntN(2) == 0
	if !polls {
		cfg.Batch.MaxRecords = 10
	}
	s.consumer = newConsumer(s.t, cfg)

	var err error
	if polls {
		err = s.poll(s.t.Context())
	} else {
		err = s.consumer.RunBatches(s.t.Context(), s.handle)
	}

	refused := s.split && err != nil && strings.Contains(err.Error(), "sqlstate.Span")
	if err != nil && !refused && !errors.Is(err, errCrash) && !errors.Is(err, consumer.ErrNotRunning) {
		s.t.Errorf("the member ended with %v, want a stop, a crash or a refused batch", err)
	}
}

func (s *seeker) poll(ctx context.Context) error {
	defer s.consumer.Close()
	defer s.consumer.GiveBack()
	for {
		batches, err := s.consumer.Poll(ctx, 10)
		if err == nil {
			err = s.handle(ctx, batches[0])
		}
		if err != nil {
			return err
		}
	}
}

func (s *seeker) handle(ctx context.Context, b *consumer.Batch) error {
	if err := s.consumer.Pause(b.At()); err != nil {
		return err
	}

	// want is the offset that must be stored after this batch.
	first, want := b.Offsets()
	var done sqlstate.Records = b
	s.split = false
	if n := s.random.IntN(len(b.Messages) + 2); n < len(b.Messages) {
		rest := &b.Messages[n]
		targets := []callbacks.Start{fromOffset(rest.Offset), {From: callbacks.FromTimestamp, Time: rest.Timestamp()}}
		if err := rest.Seek(targets[s.random.IntN(2)]); err != nil {
			return err
		}
		want = rest.Offset
		b.Messages = b.Messages[:n]
		if s.random.IntN(3) > 0 {
			done = span(0, first, want)
		} else {
			want = first
			s.split = n > 0
		}
	}

	end := s.random.IntN(8)
	stops := end == 0 || want == seekRecords
	if stops {
		s.consumer.Stop()
	}
	err := s.member.Do(ctx, done, func(tx *sql.Tx) (err error) {
		for i := range b.Messages {
			err = errors.Join(err, insert(tx, "orders-0", b.Messages[i].Offset))
		}
		return err
	})

	if got := s.stored(); got != want {
		s.t.Errorf("the stored offset is %d (error %v), want %d", got, err, want)
		return errCrash
	}

	switch {
	case stops, s.split: // even an ignored refusal must lose nothing
		return nil
	case end == 1:
		return errCrash // to the store, this is a crash: nothing more is written
	}
	return s.consumer.Resume(b.At())
}

// An operator replays a partition while its next batch is in flight.
func TestBatchInFlightUndoesNoRewind(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		c := newConsumer(t, config(t, timedCluster(t), m, "orders"))

		var late error
		err := c.Run(t.Context(), func(ctx context.Context, r *consumer.Message) error {
			if r.Offset < 50 {
				return m.Do(ctx, r, func(*sql.Tx) error { return nil })
			}
			defer c.Stop()
			err := errors.Join(c.Pause(r.At()), m.Rewind(ctx, r.At(), 0), c.Seek(r.At(), earliest))
			late = m.Tx(ctx, begin(t, db.DB, nil), r)
			return err
		})

		if err != nil || !errors.Is(late, callbacks.ErrRepositioned) {
			t.Errorf("Run = %v and Tx = %v, want nil and ErrRepositioned", err, late)
		}
	})
}
