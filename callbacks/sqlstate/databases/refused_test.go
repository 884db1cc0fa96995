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
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()
		denied := errors.New("an ACL is missing")
		refused := func() *callbacks.Assignment {
			a := assignment(orders(0))
			a.Refused = map[strategy.TopicPartition]error{orders(0): denied}
			return a
		}

		if err := m.Assigned(t.Context(), refused()); !errors.Is(err, denied) {
			t.Errorf("the first Assigned = %v, want Kafka's refusal", err)
		}

		a := assignment(orders(0))
		a.Committed[orders(0)] = callbacks.Offset{Offset: 7}
		if err := m.Assigned(t.Context(), a); err != nil {
			t.Errorf("Assigned with the offset = %v, want no error", err)
		}
		wantStart(t, a.End(), 0, fromOffset(7))

		// Once there is a row, Kafka's offset does not matter.
		err := m.Lost(t.Context(), loss(callbacks.LossExpired, orders(0)))
		err = errors.Join(err, m.Assigned(t.Context(), refused()))
		if err != nil {
			t.Errorf("Lost and a later Assigned = %v, want no error", err)
		}
	})
}
