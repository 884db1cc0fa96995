package handover_test

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Hints must be encodable with any assignor user data and any timing. Otherwise
// each leader in turn would fail to assign and leave the group.
func TestAnnouncementCanBeWritten(t *testing.T) {
	for _, after := range []time.Duration{0, 1000 * time.Hour} {
		for less := range 60 {
			j := join(t, []member{{id: "a", owned: []int32{0, 1, 2, 3}}, {id: "b"}})
			g := j.Group("g", 5, "a", []strategy.Topic{{Name: "t", Partitions: 4}})
			a, err := strategy.Cooperative(sticky.Assignor{}).Assign(context.Background(), g)
			if err != nil {
				t.Fatal(err)
			}
			a.UserData = map[string][]byte{"a": make([]byte, protocol.MaxUserData-17-less), "b": make([]byte, protocol.MaxUserData-17-less)}
			hints := announce(t, j, g, &a, handover.Timing{After: after, Grace: after})
			if _, err := j.EncodeAssignments(5, &a, hints); err != nil {
				t.Errorf("%d bytes less than there is room for, after %v: %v", less, after, err)
			}
			if told := len(hints) == 2; told != (less >= 18) {
				t.Errorf("%d bytes less than there is room for: %d are told", less, len(hints))
			}
		}
	}
}
