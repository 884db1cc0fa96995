package databases

import (
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/strategy"
)

// A Member follows the callback rules, with state saved either per record or on
// revocation.
func TestMemberFollowsTheCallbackRules(t *testing.T) {
	dir := t.TempDir()
	var number atomic.Int64
	newMember := func(t *testing.T) (*sqlstate.Member, *sql.DB) {
		const options = "?_txlock=immediate&_pragma=busy_timeout(20000)" +
			"&_pragma=synchronous(OFF)&_pragma=journal_mode(MEMORY)"
		file := filepath.Join(dir, strconv.FormatInt(number.Add(1), 10))
		pool, err := sql.Open("sqlite", "file:"+file+options)
		if err != nil {
			t.Fatal(err)
		}
		pool.SetMaxOpenConns(1)

		store := storeOf(t, pool, sqlstate.SQLite, sqlstate.Config{})
		if err := store.Create(t.Context()); err != nil {
			t.Fatal(err)
		}
		return store.Member(), pool
	}

	t.Run("state stored with each record", func(t *testing.T) {
		consumertest.TestCallbacks(t, func(*consumertest.Host) consumertest.Subject {
			m, pool := newMember(t)
			var counter sqlstate.Codec[int]
			return consumertest.Subject{
				Callbacks: m, Close: pool.Close,
				State: func(p strategy.TopicPartition) (string, bool) {
					_, owned := m.Claim(p)
					return strconv.FormatInt(storedCount(t, pool, p), 10), owned
				},
				Handle: func(p strategy.TopicPartition, offset int64) error {
					record := sqlstate.Span{Partition: p, First: offset, Next: offset + 1}
					return counter.Do(t.Context(), m, record, func(_ *sql.Tx, n *int) error {
						*n++
						return nil
					})
				},
			}
		})
	})

	t.Run("state saved on revocation", func(t *testing.T) {
		consumertest.TestCallbacks(t, func(*consumertest.Host) consumertest.Subject {
			m, pool := newMember(t)
			state := sums(m)
			return consumertest.Subject{
				Callbacks: callbacks.Chain(m, state), Close: pool.Close,
				State: func(p strategy.TopicPartition) (string, bool) {
					s, ok := state.Get(p)
					if !ok {
						return "", false
					}
					return strconv.FormatInt(storedCount(t, pool, p)+s.N, 10), true
				},
				Handle: func(p strategy.TopicPartition, offset int64) error {
					s, ok := state.Get(p)
					if !ok {
						return fmt.Errorf("no state of %v", p)
					}
					s.add(offset, offset+1)
					return nil
				},
			}
		})
	})
}

// storedCount returns the count in a partition's row, or 0 without a row.
func storedCount(t *testing.T, pool *sql.DB, p strategy.TopicPartition) int64 {
	var state []byte
	row := pool.QueryRow("SELECT state FROM assignkit_offsets WHERE topic = ? AND kafka_partition = ?",
		p.Topic, p.Partition)
	if err := row.Scan(&state); err != nil && !errors.Is(err, sql.ErrNoRows) {
		t.Errorf("reading the state = %v, want no error", err)
	}
	return parseCount(state)
}
