package databases

import (
	"database/sql"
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

// TestCallbacks checks the callback rules, with state saved either per record
// or on revocation.
func TestCallbacks(t *testing.T) {
	dir := t.TempDir()
	var number atomic.Int64
	subject := func(t *testing.T) (*sqlstate.Member, func() error) {
		pool, err := sql.Open("sqlite", fmt.Sprintf("file:%s?_txlock=immediate&_pragma=busy_timeout(20000)&_pragma=synchronous(OFF)&_pragma=journal_mode(MEMORY)",
			filepath.Join(dir, strconv.FormatInt(number.Add(1), 10))))
		if err != nil {
			t.Fatal(err)
		}
		pool.SetMaxOpenConns(1)
		store := storeOf(t, pool, sqlstate.SQLite, sqlstate.Config{})
		if err := store.Create(t.Context()); err != nil {
			t.Fatal(err)
		}
		return store.Member(), pool.Close
	}
	t.Run("stored", func(t *testing.T) {
		consumertest.TestCallbacks(t, func(*consumertest.Host) consumertest.Subject {
			m, end := subject(t)
			var counter sqlstate.Codec[int]
			return consumertest.Subject{
				Callbacks: m, Close: end,
				State: func(p strategy.TopicPartition) (string, bool) {
					n, err := counter.Load(m, p)
					return strconv.Itoa(n), err == nil
				},
				Handle: func(p strategy.TopicPartition, offset int64) error {
					return counter.Do(t.Context(), m, sqlstate.Span{Partition: p, First: offset, Next: offset + 1}, func(_ *sql.Tx, n *int) error {
						*n++
						return nil
					})
				},
			}
		})
	})
	t.Run("saved", func(t *testing.T) {
		consumertest.TestCallbacks(t, func(*consumertest.Host) consumertest.Subject {
			m, end := subject(t)
			state := sums(m)
			return consumertest.Subject{
				Callbacks: callbacks.Chain(m, state), Close: end,
				State: func(p strategy.TopicPartition) (string, bool) {
					s, ok := state.Get(p)
					if !ok {
						return "", false
					}
					return strconv.FormatInt(s.N, 10), true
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
