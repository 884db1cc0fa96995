package sqlstate_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
)

// This example stores orders exactly once, by writing each batch and its offset
// in one transaction. It needs brokers, a database and a driver. The program in
// databases/exactly-once includes all three.
func Example() {
	ctx := context.Background()
	db, err := sql.Open("pgx", "postgres://localhost/billing")
	if err != nil {
		panic(err)
	}
	defer db.Close()

	store, err := sqlstate.New(db, sqlstate.Config{Dialect: sqlstate.PostgreSQL})
	if err != nil {
		panic(err)
	}
	if err := store.Create(ctx); err != nil {
		panic(err)
	}

	member := store.Member()
	c, err := consumer.New(consumer.Config{
		Brokers: []string{"localhost:9092"}, Group: "billing", Topics: []string{"orders"},
		Callbacks: member, RetryAssign: true, Failure: consumer.FailurePolicy{Retries: -1},
	})
	if err != nil {
		panic(err)
	}

	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
	err = c.RunBatches(ctx, func(ctx context.Context, b *consumer.Batch) error {
		return member.Do(ctx, b, func(tx *sql.Tx) error {
			for _, m := range b.Messages {
				if _, err := tx.ExecContext(ctx, "INSERT INTO orders (body) VALUES ($1)", m.Value); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil {
		panic(err)
	}
}

// The statements can be handed to a migration tool. Schema does not use the
// database.
func ExampleStore_Schema() {
	store, err := sqlstate.New(new(sql.DB), sqlstate.Config{Dialect: sqlstate.PostgreSQL, Table: "offsets"})
	if err != nil {
		panic(err)
	}

	for _, statement := range store.Schema() {
		head, _, _ := strings.Cut(statement, " (")
		fmt.Println(head)
	}
	// Output:
	// CREATE TABLE IF NOT EXISTS "offsets_version"
	// CREATE TABLE IF NOT EXISTS "offsets"
	// INSERT INTO "offsets_version"
}
