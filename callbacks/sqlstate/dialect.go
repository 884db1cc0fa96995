package sqlstate

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A Dialect is the kind of SQL that a database understands.
type Dialect string

// The supported dialects.
const (
	PostgreSQL Dialect = "postgresql" // 12 or later
	SQLite     Dialect = "sqlite"     // 3.35 or later
)

// A syntax holds the differences between SQL dialects.
type syntax struct {
	mark    string // prefix of a numbered parameter
	bytes   string // binary column type
	storage string // suffix of CREATE TABLE
	lock    string // statement that serializes table creation; "" if not needed
	lockRow string // SELECT suffix that waits for writers of the selected rows
	exists  string // query for a table by name; %s is "schema." or empty
	quoted  bool   // the query above needs a quoted, schema-qualified table name
	// inProcess is true if the database runs in this process. The store then
	// caches prepared statements, and avoids the cost of making them
	// cancellable.
	inProcess bool
	// isConflict reports whether a transaction failed because of another one,
	// so that a retry may succeed.
	isConflict func(error) bool
}

var syntaxes = map[Dialect]syntax{
	PostgreSQL: {
		mark: "$", bytes: "BYTEA",
		storage: " WITH (fillfactor = 50)", // leaves room for updates that touch no index
		lock:    "SELECT pg_advisory_xact_lock(7103394514920512)",
		lockRow: " FOR UPDATE",
		// The verb %.0s discards the schema prefix, as the name includes it.
		exists: "SELECT to_regclass($1) IS NOT NULL%.0s", quoted: true,
		isConflict: func(err error) bool {
			// pgx and lib/pq expose SQLState. Class 40 means a rollback due to
			// a conflict.
			var coded interface{ SQLState() string }
			return errors.As(err, &coded) && strings.HasPrefix(coded.SQLState(), "40")
		},
	},
	SQLite: {
		mark: "?", bytes: "BLOB", inProcess: true,
		exists: "SELECT count(*) FROM %ssqlite_master WHERE type = 'table' AND name = ?1",
		isConflict: func(err error) bool {
			var coded interface{ Code() int } // errors from modernc.org/sqlite have this method
			if errors.As(err, &coded) {
				// The low byte of an extended result code is the primary code.
				code := coded.Code() & 0xff
				return code == 5 || code == 6 // SQLITE_BUSY or SQLITE_LOCKED
			}
			return err != nil && strings.Contains(err.Error(), "database is locked")
		},
	},
}

// maxName is PostgreSQL's identifier limit, less the version table's suffix.
const maxName = 63 - len(versionSuffix)

// checkName returns an error if a Config field's value is not usable as an SQL
// identifier.
func checkName(field, name string) error {
	switch {
	case len(name) > maxName:
		return fmt.Errorf("the name in Config.%s has %d bytes; the maximum is %d", field, len(name), maxName)
	case !utf8.ValidString(name) || strings.ContainsRune(name, 0):
		return fmt.Errorf("invalid Config.%s %q: must be valid UTF-8 without NUL bytes", field, name)
	}
	return nil
}

// quote quotes a name as an SQL identifier.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// qualified is a table's identifier, with its schema.
func qualified(schema, table string) string {
	if schema == "" {
		return quote(table)
	}
	return quote(schema) + "." + quote(table)
}

// statements holds a store's SQL.
type statements struct {
	syntax
	offsets, version  string // quoted table names
	stored, withState string // statements that update the offset, without and with the state
	erase             string // removes the offset
	locked            string // reads a row once its writers have finished
	restore           string // adds a row that the database has lost
	positions         string // lists a group's offsets
	sources           string // lists the topic and member columns of a group's offsets
}

const versionSuffix = "_version"

func newStatements(dialect syntax, schema, table string) *statements {
	queries := &statements{
		syntax: dialect, offsets: qualified(schema, table), version: qualified(schema, table+versionSuffix),
	}

	// Each update names the member's epoch, so it matches no row once another
	// member has claimed the partition.
	row := queries.with(" WHERE consumer_group = #1 AND topic = #2 AND kafka_partition = #3")
	claimedRow := row + queries.with(" AND epoch = #4")
	update := "UPDATE " + queries.offsets + " SET "

	// The stored offset must be the one that the member has left (#6).
	unchanged := queries.with(" AND coalesce(next_offset, -1) = #6")
	setOffset := update + queries.with("next_offset = #5, stored_at = CURRENT_TIMESTAMP")
	queries.stored = setOffset + claimedRow + unchanged
	queries.withState = setOffset + queries.with(", state = #7") + claimedRow + unchanged
	queries.erase = update + "next_offset = NULL" + claimedRow

	queries.locked = "SELECT epoch, coalesce(next_offset, -1), state FROM " + queries.offsets + row + dialect.lockRow
	queries.positions = "SELECT topic, kafka_partition, coalesce(next_offset, 0) FROM " + queries.offsets +
		queries.with(" WHERE consumer_group = #1")
	queries.sources = "SELECT DISTINCT topic, member FROM " + queries.offsets +
		queries.with(" WHERE consumer_group = #1 AND next_offset > 0")
	queries.restore = "INSERT INTO " + queries.offsets + claimColumns +
		queries.with("(#1, #2, #3, 1, #4, #5, 0, CURRENT_TIMESTAMP) ON CONFLICT DO NOTHING")
	return queries
}

// These SQL fragments make up the statements with which a member takes
// ownership of its partitions' rows.
const (
	claimColumns = " AS o (consumer_group, topic, kafka_partition, epoch, next_offset, member, generation, " +
		"claimed_at) VALUES "
	onClaimed = " ON CONFLICT (consumer_group, topic, kafka_partition) DO UPDATE SET" +
		" generation = excluded.generation, claimed_at = excluded.claimed_at, "
)

// with converts the placeholders #1, #2, ... to the dialect's form.
func (s *statements) with(text string) string { return strings.ReplaceAll(text, "#", s.mark) }

// claim returns the statement that claims n partitions, and returns their rows.
// It uses the offset and member of its parameters only for new rows.
func (s *statements) claim(n int) string {
	return s.upsert(n) + "epoch = o.epoch + 1" +
		" RETURNING topic, kafka_partition, epoch, coalesce(next_offset, -1), state, member"
}

// adopt returns the statement that writes the offset and member of n claimed
// rows.
func (s *statements) adopt(n int) string {
	return s.upsert(n) + "member = excluded.member, next_offset = excluded.next_offset"
}

// upsert returns the common beginning of claim and adopt. Its parameters are the
// group and generation, then each partition's topic, number, offset and member.
// Rows are locked in parameter order.
func (s *statements) upsert(n int) string {
	var query strings.Builder
	query.WriteString("INSERT INTO " + s.offsets + claimColumns)
	for i := range n {
		if i > 0 {
			query.WriteString(", ")
		}
		param := func(j int) string { return s.mark + strconv.Itoa(3+4*i+j) }
		fmt.Fprintf(&query, "(%s1, %s, %s, 1, %s, %s, %s2, CURRENT_TIMESTAMP)",
			s.mark, param(0), param(1), param(2), param(3), s.mark)
	}
	return query.String() + onClaimed
}
