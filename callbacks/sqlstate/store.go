package sqlstate

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
)

// Config says where a [Store] keeps what it keeps. Dialect is needed.
type Config struct {
	Dialect Dialect // the kind of database
	// Table is the table of offsets, at most 55 bytes; a second one, with _version behind its name, has the version of its schema. The name is quoted, so any
	// will do. "": assignkit_offsets.
	Table string
	// Schema is PostgreSQL's schema, or SQLite's attached database, that has the tables. "": where the connection looks first.
	Schema string
	// Topics are those whose offsets are in the store. Other topics' are left to Kafka. Nil: all.
	Topics []string
	// Start is where a partition starts as long as the store has no offset of it. The zero Start, which is from committed, is the offset that is committed
	// to Kafka when the partition is claimed for the first time: from then on it is the store's. Where none is, it is the earliest record,
	// then and later, as what is committed meanwhile may be ahead of what is stored. The consumer's own Config.Start is for other topics.
	Start callbacks.Start
}

// A Store is a table with the offsets of any number of groups, each row for one partition. It is safe for concurrent use, and holds nothing
// that would have to be closed.
type Store struct {
	db      *sql.DB
	cfg     Config
	sql     *statements
	checked atomic.Bool // the schema is as it has to be
	kept    sync.Map    // statements that stay prepared, by their texts: they end with db
}

// New checks the configuration. It does not connect to the database, which stays the caller's.
func New(db *sql.DB, cfg Config) (*Store, error) {
	if cfg.Table == "" {
		cfg.Table = "assignkit_offsets"
	}
	var errs []error
	if db == nil {
		errs = append(errs, errors.New("no database: give New one that was opened"))
	}
	d, known := syntaxes[cfg.Dialect]
	if !known {
		errs = append(errs, fmt.Errorf("Config.Dialect is %q; there are %q and %q", cfg.Dialect, PostgreSQL, SQLite))
	}
	errs = append(errs, checkName("Table", cfg.Table))
	if cfg.Schema != "" {
		errs = append(errs, checkName("Schema", cfg.Schema))
	}
	if err := cfg.Start.Check(); err != nil {
		errs = append(errs, fmt.Errorf("Config.Start: %w", err))
	}
	if cfg.Topics != nil && len(cfg.Topics) == 0 {
		errs = append(errs, errors.New("Config.Topics is empty; nil is all topics"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("sqlstate: %w", err)
	}
	cfg.Topics = slices.Clone(cfg.Topics)
	return &Store{db: db, cfg: cfg, sql: newStatements(d, cfg.Schema, cfg.Table)}, nil
}

// keeps reports whether a topic's offsets are in the store.
func (s *Store) keeps(topic string) bool {
	return s.cfg.Topics == nil || slices.Contains(s.cfg.Topics, topic)
}

// Member returns callbacks for one consumer, through which its handlers write as well. Each consumer needs one of its own, also if several are in
// one process: what one has lost and another has claimed could not be told apart otherwise.
func (s *Store) Member() *Member { return &Member{store: s} }

// How long a transaction of the store's own is tried that meets others: without a deadline, and between two attempts.
const (
	patience = 30 * time.Second
	pauseMax = 200 * time.Millisecond
)

// transact runs f in a transaction. Where another transaction is in the way, as in a deadlock, it is tried again until ctx ends.
func (s *Store) transact(ctx context.Context, f func(tx *sql.Tx) error) error {
	if _, bounded := ctx.Deadline(); !bounded {
		var free context.CancelFunc
		ctx, free = context.WithTimeout(ctx, patience)
		defer free()
	}
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, pauseMax) {
		err := s.once(ctx, f)
		if err == nil || !s.sql.passing(err) {
			return err
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return errors.Join(err, context.Cause(ctx))
		}
	}
}

func (s *Store) once(ctx context.Context, f func(tx *sql.Tx) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := f(tx); err != nil {
		return undo(tx, err)
	}
	return tx.Commit()
}

// keep returns a statement that stays prepared, nil where the driver sees to that, or a pooler between here and the database might not like it.
func (s *Store) keep(ctx context.Context, text string) (*sql.Stmt, error) {
	if !s.sql.inside {
		return nil, nil
	}
	if kept, ok := s.kept.Load(text); ok {
		return kept.(*sql.Stmt), nil
	}
	prepared, err := s.db.PrepareContext(ctx, text)
	if err != nil {
		return nil, err
	}
	kept, another := s.kept.LoadOrStore(text, prepared)
	if another {
		return kept.(*sql.Stmt), prepared.Close()
	}
	return prepared, nil
}

// undo rolls a transaction back because of an error, which it returns.
func undo(tx *sql.Tx, because error) error {
	if err := tx.Rollback(); err != nil && !errors.Is(err, sql.ErrTxDone) {
		return errors.Join(because, fmt.Errorf("rolling back: %w", err))
	}
	return because
}
