// Command measure prints the cost of storing an offset in a batch's
// transaction. It alternates transactions with and without the offset, so that
// other load on the machine affects both equally.
//
//	go -C callbacks/sqlstate/databases run ./measure
package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/callbacks/sqlstate/databases/server"
)

func main() {
	rounds := flag.Int("rounds", 400, "transactions of each kind")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := measure(ctx, os.Stdout, *rounds)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// measure runs all measurements and writes the report.
func measure(ctx context.Context, out io.Writer, rounds int) error {
	names, rows, err := figures(ctx, rounds)
	if err != nil {
		return err
	}
	return page(out, names, rounds, rows)
}

// figures measures each kind of batch on each database.
func figures(ctx context.Context, rounds int) (names []string, rows []row, err error) {
	dir, err := os.MkdirTemp("", "assignkit-measure")
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	pg, err := server.Start(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, pg.Stop()) }()
	for _, b := range []struct {
		name, driver, dsn, version string
		dialect                    sqlstate.Dialect
	}{
		{"SQLite", "sqlite", "file:" + filepath.Join(dir, "measure.db") + "?_txlock=immediate&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)", "SELECT sqlite_version()", sqlstate.SQLite},
		{"PostgreSQL", "pgx", pg.DSN("postgres"), "SELECT current_setting('server_version')", sqlstate.PostgreSQL},
	} {
		db, err := sql.Open(b.driver, b.dsn)
		if err != nil {
			return nil, nil, err
		}
		db.SetMaxOpenConns(1) // both kinds of transaction use the same connection
		var version string
		var trip time.Duration
		if err = db.QueryRowContext(ctx, b.version).Scan(&version); err == nil {
			trip, err = statement(ctx, db, rounds)
		}
		if err == nil {
			err = each(ctx, db, b.dialect, rounds, func(r row) { r.database = b.name; rows = append(rows, r) })
		}
		if err := errors.Join(err, db.Close()); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", b.name, err)
		}
		number, _, _ := strings.Cut(version, " ") // Debian appends a suffix
		names = append(names, fmt.Sprintf("%s %s, where SELECT 1 takes %.2f ms", b.name, number, milliseconds(trip)))
	}
	return names, rows, nil
}

// most is the allowed overhead for a single-partition batch, in percent.
const most = 10

func page(out io.Writer, names []string, rounds int, rows []row) error {
	_, err := fmt.Fprintf(out, `# Offsets in the transaction that has the results

Made by `+"`go -C callbacks/sqlstate/databases run ./measure`"+` on %d cores, %s %s/%s, on the same machine with %s,
and %s; each as it comes, so that a commit waits for the disk. A transaction inserts a batch's rows
of three columns, by a prepared statement; %d are done with the offset and as many without, in turns. "More" is the median of what the one with it
takes more in each pair, of the median transaction without, and between which values 95 of 100 such medians are. The last is of several
partitions, as from Poll, each with its offset.

| database | rows, inserted | partitions | transaction, median | with the offset | more | to reach | reached |
|---|---|---|---|---|---|---|---|
`, runtime.NumCPU(), runtime.Version(), runtime.GOOS, runtime.GOARCH, names[0], names[1], rounds)
	if err != nil {
		return err
	}
	for _, r := range rows {
		aim, reached := fmt.Sprintf("≤ %d %%", most), "yes"
		switch {
		case r.partitions > 1:
			aim, reached = "–", "–"
		case r.more.middle > most:
			reached = "**no**"
		}
		how := "one by one"
		if r.atOnce {
			how = "at once"
		}
		_, err = fmt.Fprintf(out, "| %s | %d, %s | %d | %.2f ms | %.2f ms | %.1f %% (%.1f to %.1f) | %s | %s |\n", r.database, r.rows, how, r.partitions,
			milliseconds(r.plain), milliseconds(r.stored), r.more.middle, r.more.low, r.more.high, aim, reached)
		if err != nil {
			return err
		}
	}
	return nil
}
