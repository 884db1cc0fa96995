package preview

import (
	"bytes"
	"context"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// Reads reports whether a can read the user data that members sent under a
// protocol name. The eager and the cooperative form of an assignor have the
// same data.
func Reads(a strategy.Assignor, name string) bool {
	const prefix = "cooperative-"
	return name != "" && strings.TrimPrefix(a.Name(), prefix) == strings.TrimPrefix(name, prefix)
}

// Record notes that a real member sent the user data that the scenario gives
// it, even if that is nil. A local hook knows nothing of that member's machine.
// So its data counts only once it shows that it depends on the assignment.
func (h *Hooks) Record(id string) { h.recorded[id] = true }

// sampleBlank notes what the UserData hook returns for a recorded member
// without any assignment, once. Later data that differs shows that the hook
// depends on the assignment; see [Hooks.Record]. Without OnAssignment, it
// cannot.
func (h *Hooks) sampleBlank(ctx context.Context, m *strategy.Member, own *member) error {
	if !h.recorded[m.ID] || !h.provides || !h.listens || own.sampled {
		return nil
	}

	blank := &member{instance: own.instance, last: own.last}
	blank.last.Generation, blank.last.Partitions = strategy.NoGeneration, nil
	data, err := h.ask(ctx, m, blank)
	own.blank, own.sampled = data, true
	return err
}

// keepsRecorded reports whether recorded data overrides the hook's data. That
// ends for good once the hook's differs from the sample without an assignment.
func (h *Hooks) keepsRecorded(m *strategy.Member, own *member, data []byte) bool {
	if !bytes.Equal(data, own.blank) {
		delete(h.recorded, m.ID)
	}
	return h.recorded[m.ID]
}
