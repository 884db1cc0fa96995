package databases

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
)

// worker names the environment variable that passes a task to a worker process.
const worker = "ASSIGNKIT_SQLSTATE_WORKER"

// A task configures a worker.
type task struct {
	Name    string
	Brokers []string
	Driver  string
	DSN     string
	Dialect sqlstate.Dialect
}

// work is a worker's main function. The worker stops cleanly on SIGTERM, and
// exits if its parent dies. After SIGUSR1, it suspends itself during its next
// batch. If it reads a partition number on standard input, it stops processing
// that partition until it reads -1.
func work() int {
	handler := &recorder{}
	handler.held.Store(-1)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			n, err := strconv.ParseInt(lines.Text(), 10, 32)
			if err != nil {
				break
			}
			handler.held.Store(n)
			fmt.Println("holds", n)
		}
		os.Exit(3)
	}()

	if err := process(handler); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func process(handler *recorder) error {
	var t task
	if err := json.Unmarshal([]byte(os.Getenv(worker)), &t); err != nil {
		return err
	}

	db, err := sql.Open(t.Driver, t.DSN)
	if err != nil {
		return err
	}
	defer db.Close()
	db.SetMaxOpenConns(1) // so a suspended worker holds no lock through its other partitions
	store, err := sqlstate.New(db, sqlstate.Config{Dialect: t.Dialect})
	if err != nil {
		return err
	}

	m := store.Member()
	conf := sarama.NewConfig()
	conf.ClientID = t.Name
	conf.Version = sarama.MaxVersion
	c, err := consumer.New(consumer.Config{
		Brokers: t.Brokers, Group: "kills", Topics: []string{"orders"}, Callbacks: m, RetryAssign: true,
		Failure:        consumer.FailurePolicy{Retries: -1, MaxBackoff: 200 * time.Millisecond},
		SessionTimeout: session, HeartbeatInterval: session / 10, RebalanceTimeout: 4 * session,
		Sarama: conf, Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		return err
	}

	stops, pauses := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(stops, syscall.SIGTERM)
	signal.Notify(pauses, syscall.SIGUSR1)
	go func() {
		<-stops
		c.Stop()
	}()
	handler.member = m
	go func() {
		for range pauses {
			handler.pause.Store(true)
		}
	}()

	fmt.Println("begins")
	return c.RunBatches(context.Background(), handler.handle)
}

// A recorder writes a result row for each record. It also keeps each
// partition's record count as that partition's state.
type recorder struct {
	member *sqlstate.Member
	count  sqlstate.Codec[int64]
	pause  atomic.Bool
	held   atomic.Int64 // the partition whose processing is blocked, or -1
}

func (r *recorder) handle(ctx context.Context, b *consumer.Batch) error {
	for int64(b.Partition) == r.held.Load() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
	}

	pausing := r.pause.Swap(false)
	if pausing { // ignore the loss of the partition
		ctx = context.WithoutCancel(ctx)
	}
	err := r.count.Do(ctx, r.member, b, func(tx *sql.Tx, n *int64) error {
		if pausing {
			claim, _ := r.member.Claim(b.At())
			fmt.Println("paused", b.Partition, claim.Epoch, b.Messages[0].Offset)
			if err := suspendSelf(); err != nil {
				return err
			}
		}

		*n += int64(len(b.Messages))
		var text strings.Builder
		text.WriteString("INSERT INTO results (place, at) VALUES ")
		for i := range b.Messages {
			if i > 0 {
				text.WriteString(", ")
			}
			fmt.Fprintf(&text, "('%s-%d', %d)", b.Topic, b.Partition, b.Messages[i].Offset)
		}
		_, err := tx.ExecContext(ctx, text.String())
		return err
	})

	if pausing {
		switch {
		case err == nil:
			fmt.Println("accepted")
		case errors.Is(err, sqlstate.ErrFenced):
			fmt.Println("fenced")
		default:
			fmt.Println("failed:", err)
		}
	}
	return err
}

// suspendSelf suspends this process and waits for SIGCONT, as suspension is
// asynchronous.
func suspendSelf() error {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
		return err
	}
	<-continued
	return nil
}
