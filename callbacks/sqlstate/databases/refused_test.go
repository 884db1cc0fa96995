package databases

import (
	"errors"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/strategy"
)

// If Kafka refuses to return a committed offset, the member must not assume
// that none exists.
func TestFirstClaimWithRefusedOffset(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		m, denied := db.store(t, sqlstate.Config{}).Member(), errors.New("an ACL is missing")
		refused := func() *callbacks.Assignment {
			a := assignment(orders(0))
			a.Refused = map[strategy.TopicPartition]error{orders(0): denied}
			return a
		}
		if err := m.Assigned(t.Context(), refused()); !errors.Is(err, denied) {
			t.Errorf("the first claim returned %v", err)
		}
		a := assignment(orders(0))
		a.Committed[orders(0)] = callbacks.Offset{Offset: 7}
		if err := m.Assigned(t.Context(), a); err != nil || a.End()[orders(0)].Offset != 7 {
			t.Errorf("the retry returned %v, and starts at %v", err, a.End())
		}
		err := m.Lost(t.Context(), loss(callbacks.LossExpired, orders(0)))
		err = errors.Join(err, m.Assigned(t.Context(), refused()))
		if err != nil {
			t.Errorf("a later claim returned %v", err)
		}
	})
}
