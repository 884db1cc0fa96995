package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const (
	modelPartitions = 2
	backoff         = 2 * time.Millisecond
)

// The model is that a partition's results, and the count in its state, are those
// of the records before its stored offset. That must hold after every event. A
// process may end, but only for a documented reason, and is then restarted.
func TestSeededCounts(t *testing.T) {
	for _, program := range programs {
		seeds := tune.Cases(96)
		if program.refused {
			seeds = 1
		}

		for seed := range uint64(seeds) {
			t.Run(fmt.Sprintf("%s/%d", program.name, seed), func(t *testing.T) {
				// PostgreSQL needs real time, so it gets few seeds.
				if seed%32 == 0 {
					t.Parallel()
					newWorld(t, openPostgreSQL(t), program, seed).play()
					return
				}
				embeddedtest.Virtual(t, func(t *testing.T) { newWorld(t, openSQLite(t), program, seed).play() })
			})
		}
	}
}

// A call is the function through which a program writes.
type call int

const (
	viaDo call = iota // such a program also calls Rewind
	viaDoState
	viaCodec
)

// A world is a group of processes with their cluster and database.
type world struct {
	t        *testing.T
	db       *database
	cluster  *embedded.Cluster
	program  program
	call     call
	protocol consumer.GroupProtocol
	produced [modelPartitions]atomic.Int64
	calm     atomic.Bool // no more faults are injected
	// exclusive is held while the test itself reads or changes the tables. It is
	// a channel, as a mutex would stop virtual time.
	exclusive chan struct{}

	pool   *sql.DB // for the processes
	faults *faulty

	mu     sync.Mutex
	random *rand.Rand
}

func newWorld(t *testing.T, db *database, program program, seed uint64) *world {
	w := &world{
		t: t, db: db, program: program, call: call(seed % 3), exclusive: make(chan struct{}, 1),
		random: rand.New(rand.NewPCG(seed, 0)), protocol: consumer.GroupProtocolClassic,
	}
	if seed%4 == 3 {
		w.protocol = consumer.GroupProtocolConsumer
	}

	w.cluster = embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: modelPartitions})
	db.createResults(t)
	db.store(t, sqlstate.Config{})
	w.pool, w.faults = db.faulty(t)
	w.faults.draw = func() fault {
		return []fault{noFault, failedCommit, lostResponse}[w.drawFault(2, 8)]
	}

	// SQLite waits for locks in real time, so all share one connection.
	if db.dialect == sqlstate.SQLite {
		w.pool.SetMaxOpenConns(1)
		db.DB = w.pool
	}
	return w
}

// draw returns a number below n.
func (w *world) draw(n int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.Int64N(n)
}

// drawFault returns each number from 1 to kinds once in n times, and else 0.
func (w *world) drawFault(kinds, n int64) int64 {
	if drawn := w.draw(n); drawn <= kinds && !w.calm.Load() {
		return drawn
	}
	return 0
}

func (w *world) play() {
	if w.program.refused {
		w.wantRefusal()
		return
	}

	// A row that is lost after its first owner has gone needs an operator, so
	// the first backup follows the first claims.
	stops := []func(){w.supervise()}
	w.produceToAll()
	w.catchUp()
	w.backUp()

	for range 40 {
		switch event := w.draw(12); {
		case event < 6:
			w.produce(int32(w.draw(modelPartitions)), 1+w.draw(8))
		case event < 8:
			w.backUp()
		case event < 10:
			w.failOver()
		case len(stops) == 1:
			stops = append(stops, w.supervise())
		default:
			stops[0]()
			stops = stops[1:]
		}
		time.Sleep(time.Duration(w.draw(60)) * time.Millisecond)
		w.check()
	}

	// On real time, the check of idle partitions would take too long.
	w.calm.Store(true)
	if w.db.dialect == sqlstate.PostgreSQL {
		w.produceToAll()
	}
	w.catchUp()
	for _, stop := range stops {
		stop()
	}
	w.check()
}

func (w *world) wantRefusal() {
	w.calm.Store(true)
	w.produce(0, 10)
	ctx, cancel := context.WithTimeout(w.t.Context(), embeddedtest.Patience)
	defer cancel()

	err := w.program.run(w.newInstance(), ctx)

	if !errors.Is(err, callbacks.ErrMisconfigured) {
		w.t.Errorf("the process ended with %v, want ErrMisconfigured", err)
	}
	w.db.wantNumber(w.t, countResults, 0)
}

func (w *world) produce(partition int32, records int64) {
	// The last record must be stored, or the offset would never reach the end.
	if isFiltered(w.produced[partition].Load() + records - 1) {
		records++
	}
	w.produced[partition].Add(records)
	embeddedtest.Produce(w.t, w.cluster, "orders", partition, int(records))
}

func isFiltered(offset int64) bool { return offset%7 == 3 }

func (w *world) produceToAll() {
	for partition := range int32(modelPartitions) {
		w.produce(partition, 1)
	}
}

// catchUp waits until all records are stored.
func (w *world) catchUp() {
	var total int64
	for partition := range int32(modelPartitions) {
		total += w.produced[partition].Load()
	}

	stored := func() bool { return w.t.Failed() || w.db.number(w.t, sumOffsets) == total }
	if !poll.Within(2*time.Minute, 100*time.Millisecond, stored) {
		w.t.Errorf("the stored offsets add up to %d, want %d", w.db.number(w.t, sumOffsets), total)
	}
}

// locked runs f in a transaction that excludes all others, and has no faults.
func (w *world) locked(f func(tx *sql.Tx) error) {
	ctx := context.WithValue(context.Background(), noFaults{}, true)
	tx, err := w.db.BeginTx(ctx, nil)
	if err == nil {
		defer tx.Rollback()
		if w.db.dialect == sqlstate.PostgreSQL {
			_, err = tx.Exec("LOCK TABLE results, assignkit_offsets")
		}
		err = errors.Join(err, f(tx), tx.Commit())
	}
	if err != nil {
		w.t.Errorf("the test's own transaction = %v, want no error", err)
	}
}

func (w *world) lock() (unlock func()) {
	w.exclusive <- struct{}{}
	return func() { <-w.exclusive }
}

func (w *world) exec(statements ...string) {
	w.locked(func(tx *sql.Tx) error {
		for _, statement := range statements {
			if _, err := tx.Exec(statement); err != nil {
				return err
			}
		}
		return nil
	})
}

func (w *world) backUp() {
	defer w.lock()()
	w.exec("DROP TABLE IF EXISTS old_results", "CREATE TABLE old_results AS SELECT * FROM results",
		"DROP TABLE IF EXISTS old_offsets", "CREATE TABLE old_offsets AS SELECT * FROM assignkit_offsets")
}

// failOver loses all commits since the last backup, including claims.
func (w *world) failOver() {
	defer w.lock()()
	w.exec("DELETE FROM results", "INSERT INTO results SELECT * FROM old_results",
		"DELETE FROM assignkit_offsets", "INSERT INTO assignkit_offsets SELECT * FROM old_offsets")
}

// check compares the database with the model.
func (w *world) check() {
	defer w.lock()()
	w.locked(func(tx *sql.Tx) (err error) {
		for partition := 0; partition < modelPartitions && !w.t.Failed(); partition++ {
			err = errors.Join(err, w.checkPartition(tx, partition))
		}
		return err
	})
}

func (w *world) checkPartition(tx *sql.Tx, partition int) error {
	var next int64
	var state []byte
	row := tx.QueryRow(fmt.Sprint(
		"SELECT coalesce(next_offset, 0), state FROM assignkit_offsets WHERE kafka_partition = ", partition))
	if err := row.Scan(&next, &state); err != nil {
		return err
	}

	rows, err := tx.Query(fmt.Sprintf("SELECT at FROM results WHERE place = '%d' ORDER BY at", partition))
	if err != nil {
		return err
	}
	defer rows.Close()
	var got, want []int64
	for rows.Next() {
		got = append(got, 0)
		err = errors.Join(err, rows.Scan(&got[len(got)-1]))
	}

	for offset := range next {
		if !w.program.filters || !isFiltered(offset) {
			want = append(want, offset)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("partition %d has results %v, want %v", partition, got, want)
	}
	if count := parseCount(state); w.call != viaDo && count != int64(len(want)) {
		w.t.Errorf("partition %d has the count %d, want %d", partition, count, len(want))
	}
	return errors.Join(err, rows.Err())
}

func parseCount(state []byte) int64 {
	count, _ := strconv.ParseInt(string(state), 10, 64) // no state counts as 0
	return count
}

// supervise runs a process, and restarts it as an orchestrator would.
func (w *world) supervise() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil && !w.t.Failed() {
			running, exit := context.WithCancel(ctx)
			err := w.program.run(w.newInstance(), running)
			exit()
			w.t.Logf("a process ended with %v", err)
			if ctx.Err() == nil && !w.mayEnd(err) {
				w.t.Errorf("a process ended with %v, want it to go on", err)
			}
			time.Sleep(backoff)
		}
	}()

	return func() {
		cancel()
		<-ended
	}
}

// mayEnd reports whether the manual lets the program end with err.
func (w *world) mayEnd(err error) bool {
	text := fmt.Sprint(err)
	_, refused := storedOffset(err)

	switch {
	case strings.Contains(text, "the database lost the claim"):
		return true
	case strings.Contains(text, "but this member left it at"):
		return w.call == viaDo // a Rewind or its response was lost
	case strings.Contains(text, "call Do once"):
		return false
	case strings.Contains(text, "finished without Do"):
		return w.program.filters || w.program.gathers || strings.Contains(w.program.name, "without GiveBack")
	case strings.HasPrefix(w.program.name, "saramagroup") && errors.Is(err, errLost):
		return true // OnAssign has failed, and this host has no RetryAssign
	case strings.Contains(text, "the partition is idle"):
		return w.program.spans || strings.HasPrefix(w.program.name, "saramagroup")
	case w.program.spans, w.program.gathers:
		return refused
	}
	return strings.Contains(text, "splits the records") ||
		strings.Contains(w.program.name, "without GiveBack") && strings.Contains(text, "call GiveBack")
}

// An instance is one life of a process.
type instance struct {
	*world
	member     *sqlstate.Member
	config     consumer.Config
	consumer   *consumer.Consumer // nil in Sarama's hosts
	neverSeeks bool
}

func (w *world) newInstance() *instance {
	member := storeOf(w.t, w.pool, w.db.dialect, sqlstate.Config{}).Member()
	return &instance{world: w, member: member, config: consumer.Config{
		Brokers: w.cluster.Addrs(), Sarama: w.cluster.Config("test"), Group: "test", Topics: []string{"orders"},
		GroupProtocol: w.protocol, Callbacks: member, RetryAssign: true,
		Failure:           consumer.FailurePolicy{Retries: -1, Backoff: backoff, MaxBackoff: 10 * backoff},
		HeartbeatInterval: 30 * time.Millisecond, CommitInterval: 20 * time.Millisecond,
		Logger: slog.New(slog.DiscardHandler),
	}}
}

// These are the faults of a process's own transaction.
const (
	functionFails = iota + 1
	seeksMeanwhile
	replays
)

// store writes the results of the records from first to next, and passes done
// for them.
func (p *instance) store(ctx context.Context, done sqlstate.Records, first, next int64) error {
	var offsets []int64
	for offset := first; offset < next; offset++ {
		offsets = append(offsets, offset)
	}
	return p.storeEach(ctx, done, offsets)
}

// storeEach is like store, for a list of records.
func (p *instance) storeEach(ctx context.Context, done sqlstate.Records, offsets []int64) error {
	first, next := done.Offsets()
	fault := p.drawFault(replays, 20)
	if fault == replays && p.call == viaDo && !p.neverSeeks {
		return p.replay(ctx, done.At(), first)
	}

	write := func(tx *sql.Tx) (err error) {
		for i := 0; i < len(offsets) && err == nil; i++ {
			err = insert(tx, strconv.Itoa(int(done.At().Partition)), offsets[i])
		}
		switch {
		case err != nil:
		case fault == functionFails:
			err = errors.New("the function fails")
		case fault == seeksMeanwhile && !p.neverSeeks && !p.program.spans:
			// A seek past the records would skip them on purpose.
			err = p.consumer.Seek(done.At(), fromOffset(max(0, next-1-p.draw(12))))
		}
		return err
	}

	switch p.call {
	case viaDoState:
		return p.member.DoState(ctx, done, func(tx *sql.Tx, state []byte) ([]byte, error) {
			return strconv.AppendInt(nil, parseCount(state)+int64(len(offsets)), 10), write(tx)
		})
	case viaCodec:
		return sqlstate.Codec[int64]{}.Do(ctx, p.member, done, func(tx *sql.Tx, count *int64) error {
			*count += int64(len(offsets))
			return write(tx)
		})
	default:
		return p.member.Do(ctx, done, write)
	}
}

// replay removes the latest results, and has their records processed again. It
// always fails, as the records from first on are not stored.
func (p *instance) replay(ctx context.Context, partition strategy.TopicPartition, first int64) error {
	defer p.lock()()
	claim, _ := p.member.Claim(partition)
	target := max(0, min(first, claim.Next)-p.draw(6))

	// A Rewind that fails may have been committed too.
	err := p.member.Rewind(ctx, partition, target)
	p.exec(fmt.Sprintf("DELETE FROM results WHERE place = '%[1]d' AND at >= "+
		"(SELECT next_offset FROM assignkit_offsets WHERE kafka_partition = %[1]d)", partition.Partition))
	if err == nil {
		err = p.consumer.Seek(partition, fromOffset(target))
	}
	return errors.Join(errors.New("replaying"), err)
}
