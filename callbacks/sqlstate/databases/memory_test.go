package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A counter is an application that counts the records of orders-0 in memory,
// and stores that count with TxState.
type counter struct {
	pool   *sql.DB
	member *sqlstate.Member
	style  counterStyle
	count  int64
}

// A counterStyle is how a counter treats its state.
type counterStyle string

const (
	neverReloads counterStyle = "never reloads"
	readsClaim   counterStyle = "reads the claim"
	loadsByCodec counterStyle = "loads by codec"
	keepsNothing counterStyle = "keeps nothing" // it uses Codec.Do
)

func (c *counter) add(ctx context.Context, done sqlstate.Records) error {
	first, next := done.Offsets()
	if c.style == keepsNothing {
		return sqlstate.Codec[int64]{}.Do(ctx, c.member, done, func(_ *sql.Tx, count *int64) error {
			*count += next - first
			return nil
		})
	}

	err := c.store(ctx, done, c.count+next-first)
	if _, moved := resumeOffset(err); moved && c.style != neverReloads {
		return errors.Join(err, c.reload())
	}
	return err
}

// store changes the count in memory only after a successful commit.
func (c *counter) store(ctx context.Context, done sqlstate.Records, count int64) error {
	tx, err := c.pool.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := c.member.TxState(ctx, tx, done, strconv.AppendInt(nil, count, 10)); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return err
	}

	c.count = count
	return nil
}

func (c *counter) reload() (err error) {
	if c.style == readsClaim {
		claim, _ := c.member.Claim(orders(0))
		c.count, err = strconv.ParseInt(string(claim.State), 10, 64)
		return err
	}
	c.count, err = sqlstate.Codec[int64]{}.Load(c.member, orders(0))
	return err
}

// A recordsHandler stores records.
type recordsHandler func(context.Context, sqlstate.Records) error

// A delivery runs a consumer until it fails or ctx ends.
type delivery func(ctx context.Context, cfg consumer.Config, handle recordsHandler) error

var deliveries = map[string]delivery{
	"Run/Message": onConsumer(func(ctx context.Context, c *consumer.Consumer, handle recordsHandler) error {
		return c.Run(ctx, func(ctx context.Context, m *consumer.Message) error { return handle(ctx, m) })
	}),
	"Run/Span":         inLoop("Run", asSpan),
	"RunBatches/Batch": inLoop("RunBatches", asBatch),
	"RunBatches/Span":  inLoop("RunBatches", asSpan),
	"Poll/Batch":       inLoop("Poll", asBatch),
	"Poll/Span":        inLoop("Poll", asSpan),
	"RunBatches/ignoring": onConsumer(func(ctx context.Context, c *consumer.Consumer, handle recordsHandler) error {
		return c.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
			if err := handle(ctx, b); !errors.Is(err, callbacks.ErrMisconfigured) {
				return err
			}
			return nil // as a handler that does not know this error may
		})
	}),
	"SaramaHandler/Span": onConsumer(func(ctx context.Context, c *consumer.Consumer, handle recordsHandler) error {
		return consumer.SaramaHandler(claimHandler(handle)).Run(ctx, c)
	}),
	"saramagroup/Span": inSaramaGroup,
}

func asBatch(b *consumer.Batch) sqlstate.Records { return b }

func asSpan(b *consumer.Batch) sqlstate.Records {
	first, next := b.Offsets()
	return new(span(0, first, next))
}

func onConsumer(run func(context.Context, *consumer.Consumer, recordsHandler) error) delivery {
	return func(ctx context.Context, cfg consumer.Config, handle recordsHandler) error {
		c, err := consumer.New(cfg)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, c.Stop)
		return run(context.WithoutCancel(ctx), c, handle)
	}
}

func inLoop(name string, convert func(*consumer.Batch) sqlstate.Records) delivery {
	return onConsumer(func(ctx context.Context, c *consumer.Consumer, handle recordsHandler) error {
		return loops[name](ctx, c, func(ctx context.Context, b *consumer.Batch) error {
			return handle(ctx, convert(b))
		})
	})
}

func inSaramaGroup(ctx context.Context, cfg consumer.Config, handle recordsHandler) error {
	options := saramagroup.Options{Callbacks: cfg.Callbacks, Logger: cfg.Logger}
	group, err := options.NewConsumerGroup(cfg.Brokers, cfg.Group, sarama.NewConfig())
	if err != nil {
		return err
	}
	defer group.Close()

	for err == nil && ctx.Err() == nil {
		err = group.Consume(ctx, cfg.Topics, claimHandler(handle))
	}
	return err
}

// resumeOffset returns the stored offset, if err says to go on from there.
func resumeOffset(err error) (int64, bool) {
	if behind, ok := errors.AsType[*sqlstate.BehindError](err); ok {
		return behind.Stored, true
	}
	if stored, ok := errors.AsType[*sqlstate.StoredError](err); ok {
		return stored.Stored, true
	}
	return 0, false
}

// A claimHandler stores each message of a Sarama session as a *Span.
type claimHandler recordsHandler

func (claimHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h claimHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		err := h(session.Context(), new(span(0, m.Offset, m.Offset+1)))
		if stored, ok := resumeOffset(err); ok { // the member cannot seek for a Sarama handler
			session.ResetOffset(m.Topic, m.Partition, stored, "")
			session.MarkOffset(m.Topic, m.Partition, stored, "")
		}
		if err != nil {
			return err
		}
		session.MarkMessage(m, "")
	}
	return nil
}

// A countingService runs a counter, and restarts it as an orchestrator would.
type countingService struct {
	*pipeline
	exits atomic.Int64
}

func startCounting(t *testing.T, db *database, deliver delivery, style counterStyle) *countingService {
	db.store(t, sqlstate.Config{})
	pool, faults := db.faulty(t)
	store := storeOf(t, pool, db.dialect, sqlstate.Config{})
	service := &countingService{pipeline: &pipeline{database: db, t: t, cluster: cluster(t), faults: faults}}
	if err := service.cluster.Create(t.Context(), embedded.Topic{Name: "orders", Partitions: 1}); err != nil {
		t.Fatal(err)
	}

	runOnce := func() error {
		app := &counter{pool: pool, member: store.Member(), style: style}
		cfg := config(t, service.cluster, app.member, "orders")
		cfg.Callbacks = callbacks.Chain(app.member, callbacks.Funcs{
			OnAssign: func(context.Context, *callbacks.Assignment) (err error) {
				app.count, err = sqlstate.Codec[int64]{}.Load(app.member, orders(0))
				return err
			},
		})
		return deliver(t.Context(), cfg, app.add)
	}

	ended := make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for t.Context().Err() == nil {
			err := runOnce()
			if t.Context().Err() == nil && !errors.Is(err, callbacks.ErrMisconfigured) {
				t.Errorf("the consumer ended with %v, want ErrMisconfigured", err)
				return
			}
			service.exits.Add(1)
		}
	}()
	return service
}

// countFaults each store 20 records, and disturb three of them.
var countFaults = map[string]func(*pipeline){
	"lost commits": func(p *pipeline) { // state in memory would reach 23
		p.produce(7, 7)
		p.exec(p.t, "CREATE TABLE backup AS SELECT * FROM assignkit_offsets")
		p.produce(3, 10)
		p.exec(p.t, "UPDATE assignkit_offsets SET next_offset = 7, state = (SELECT state FROM backup)")
		p.produce(10, 20)
	},
	"lost response": func(p *pipeline) { // with batches, state in memory would reach 17
		p.produce(7, 7)
		p.faults.losing.Store(true)
		p.produce(3, 10)
		p.produce(10, 20)
	},
}

func TestStateInMemory(t *testing.T) {
	for faultName, fault := range countFaults {
		for deliveryName, deliver := range deliveries {
			for _, style := range []counterStyle{neverReloads, readsClaim, loadsByCodec, keepsNothing} {
				// Without a seek, the member does not check for a reload.
				if style == neverReloads && strings.Contains(strings.ToLower(deliveryName), "sarama") {
					continue
				}

				t.Run(fmt.Sprintf("%s/%s/%s", faultName, deliveryName, style), func(t *testing.T) {
					tune.Sample(t)
					t.Parallel()
					eachDatabase(t, func(t *testing.T, db *database) {
						service := startCounting(t, db, deliver, style)
						fault(service.pipeline)

						if got := db.storedCount(t); got != "20" {
							t.Errorf("the stored count = %s, want 20", got)
						}
						if got := service.exits.Load(); got > 1 || got > 0 && style != neverReloads {
							t.Errorf("got %d exits, want none, or one without a reload", got)
						}
					})
				})
			}
		}
	}
}

func (db *database) storedCount(t *testing.T) string {
	t.Helper()
	var state []byte
	if err := db.QueryRow("SELECT state FROM assignkit_offsets").Scan(&state); err != nil {
		t.Fatal(err)
	}
	return string(state)
}
