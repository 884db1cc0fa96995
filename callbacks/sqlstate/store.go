package sqlstate

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/wait"
)

// Config configures a [Store]. Only Dialect is required.
type Config struct {
	Dialect Dialect // the kind of database
	// Table is the name of the offsets table, at most 55 bytes. A second table,
	// with the suffix _version, holds the schema version. The name is quoted,
	// so it may contain any characters. The default is assignkit_offsets.
	Table string
	// Schema is the PostgreSQL schema or attached SQLite database that holds
	// the tables. If it is empty, the connection's default is used.
	Schema string
	// Topics lists the topics whose offsets the store keeps. Other topics use
	// Kafka's committed offsets. Nil means all topics.
	Topics []string
	// Start is where reading of a partition begins if the store has no offset
	// for it. With the zero Start, the partition's first assignment copies
	// Kafka's committed offset into the store. If Kafka has no committed
	// offset, reading begins at the earliest record. Later assignments ignore
	// Kafka's offset, because it may be ahead of the stored results. If Start
	// is the end of the log or a time, the first assignment also stores the
	// offset that it stands for. The consumer's own Config.Start applies only
	// to topics outside the store.
	Start callbacks.Start
}

// A Store keeps the offsets of any number of groups in one table, with a row
// per group and partition. Any number of consumers can use it concurrently. It
// does not need to be closed.
type Store struct {
	db      *sql.DB
	cfg     Config
	sql     *statements
	checked atomic.Bool // the schema check has passed
	cache   sync.Map    // prepared statements, keyed by SQL text; closing db closes them
}

// New validates cfg and returns a Store. It does not connect to the database.
// The caller remains responsible for closing db.
func New(db *sql.DB, cfg Config) (*Store, error) {
	cfg.Table = cmp.Or(cfg.Table, "assignkit_offsets")

	var errs []error
	if db == nil {
		errs = append(errs, errors.New("no database: pass an open *sql.DB to New"))
	}
	dialect, known := syntaxes[cfg.Dialect]
	if !known {
		errs = append(errs, fmt.Errorf("invalid Config.Dialect %q; use %q or %q", cfg.Dialect, PostgreSQL, SQLite))
	}
	errs = append(errs, checkName("Table", cfg.Table))
	errs = append(errs, checkName("Schema", cfg.Schema))
	if err := cfg.Start.Check(); err != nil {
		errs = append(errs, fmt.Errorf("Config.Start: %w", err))
	}
	if cfg.Topics != nil && len(cfg.Topics) == 0 {
		errs = append(errs, errors.New("Config.Topics is empty; use nil for all topics"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("sqlstate: %w", err)
	}

	cfg.Topics = slices.Clone(cfg.Topics)
	return &Store{db: db, cfg: cfg, sql: newStatements(dialect, cfg.Schema, cfg.Table)}, nil
}

// keeps reports whether a topic's offsets are in the store.
func (s *Store) keeps(topic string) bool {
	return s.cfg.Topics == nil || slices.Contains(s.cfg.Topics, topic)
}

// Member returns the callbacks for one consumer. That consumer's handlers also
// write to the store through the Member. Each consumer needs its own Member,
// even within one process. A shared Member could not distinguish a partition's
// former owner from its new owner.
func (s *Store) Member() *Member { return &Member{store: s} }

// The default timeout and the retry pause for conflicting transactions.
const (
	defaultTimeout = 30 * time.Second
	maxBackoff     = 200 * time.Millisecond
)

// transact runs f in a transaction. After a conflict with another transaction,
// such as a deadlock, it retries until ctx ends.
func (s *Store) transact(ctx context.Context, f func(tx *sql.Tx) error) error {
	// Without a deadline, the retries could go on forever.
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}

	for backoff := 5 * time.Millisecond; ; backoff = min(2*backoff, maxBackoff) {
		err := s.transactOnce(ctx, f)
		if err == nil || !s.sql.isConflict(err) {
			return err
		}

		if !wait.Sleep(ctx, backoff-rand.N(backoff/5)) { // jitter avoids a repeated conflict
			return errors.Join(err, context.Cause(ctx))
		}
	}
}

// transactOnce runs f in a transaction, and commits unless f fails.
func (s *Store) transactOnce(ctx context.Context, f func(tx *sql.Tx) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := f(tx); err != nil {
		return rollBack(tx, err)
	}
	return tx.Commit()
}

// cachedStatement returns a cached prepared statement. It returns nil for a
// remote database, where the driver caches statements and a connection pooler
// may not support them.
func (s *Store) cachedStatement(ctx context.Context, query string) (*sql.Stmt, error) {
	if !s.sql.inProcess {
		return nil, nil
	}
	if cached, ok := s.cache.Load(query); ok {
		return cached.(*sql.Stmt), nil
	}

	prepared, err := s.db.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}

	// Another goroutine may have prepared the same statement meanwhile.
	cached, loaded := s.cache.LoadOrStore(query, prepared)
	if loaded {
		err = prepared.Close()
		return cached.(*sql.Stmt), err
	}
	return prepared, nil
}

// rollBack rolls a transaction back because of an error, which it returns.
func rollBack(tx *sql.Tx, cause error) error {
	if err := tx.Rollback(); err != nil && !errors.Is(err, sql.ErrTxDone) {
		return errors.Join(cause, fmt.Errorf("rolling back: %w", err))
	}
	return cause
}
