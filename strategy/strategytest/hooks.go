package strategytest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// maxUserData is the size limit for a member's user data, in bytes.
const maxUserData = 64 << 10

// hooks calls UserData and OnAssignment of one instance. If a call misbehaves,
// its method records a fault and returns false.
type hooks struct {
	*checker
	assignor strategy.Assignor
	assigned bool // OnAssignment has been called
}

// join returns a copy of the group with the instance's user data for every
// member.
func (h *hooks) join(group testGroup) (testGroup, bool) {
	joined := testGroup{group.name, group.Clone()}
	for i := range joined.Members {
		data, ok := h.userData(group, &joined.Members[i], "")
		if !ok {
			return group, false
		}
		joined.Members[i].UserData = data
	}
	return joined, true
}

// userData returns the instance's user data for a member's subscription. The
// circumstances, if any, are those of the last OnAssignment.
func (h *hooks) userData(group testGroup, member *strategy.Member, circumstances string) ([]byte, bool) {
	// UserData gets a copy of the topics, so that a change to them shows.
	topics := slices.Sorted(slices.Values(member.Topics))
	given := slices.Clone(topics)
	data := new([]byte)
	err := h.callWithTimeout("UserData", func() (err error) {
		*data, err = describe.UserData(h.assignor, given)
		return err
	})

	var p problem
	switch {
	case err != nil && !h.assigned && isReturned(err):
		// It may have nothing to say yet, and the member then joins without
		// data.
		h.notef("before the first assignment, %s; %s", shorten(failure("UserData", err).text), fixUserDataError)
		return nil, true
	case err != nil && circumstances != "":
		p = failure("UserData", err).when("after an assignment " + circumstances).fixedBy(fixForeignData)
	case err != nil && h.assigned:
		p = failure("UserData", err).when("after an assignment").fixedBy(fixUserDataError)
	case err != nil:
		p = failure("UserData", err).fixedBy(fixUserDataError)
	case !slices.Equal(topics, given):
		p = problemf("UserData changes the list of topics %q to %q", topics, given).fixedBy(fixHookArguments)
	case len(*data) > maxUserData:
		p = problemf("UserData returns %d bytes, but the maximum is %d", len(*data), maxUserData)
		p = p.fixedBy(fixUserDataSize)
	default:
		return bytes.Clone(*data), true // the instance may reuse its buffer
	}

	h.faultAt(group, p)
	return nil, false
}

// isReturned reports whether err is a method's own error, and no panic or hang.
func isReturned(err error) bool {
	_, panicked := errors.AsType[*panicError](err)
	return !panicked && !errors.Is(err, errHang)
}

// receivedBy returns a member's part of an assignment.
func receivedBy(g *strategy.Group, member *strategy.Member, answer *strategy.Assignment) strategy.Received {
	return strategy.Received{
		Group: g.Name, Generation: g.Generation, Member: member.ID,
		Partitions: answer.Members[member.ID], UserData: answer.UserData[member.ID],
	}
}

// receiveAll gives each of the members its part of the group's assignment, and
// updates its user data. It reports whether all went well.
func (h *hooks) receiveAll(group testGroup, answer *strategy.Assignment, members []strategy.Member) bool {
	for i := range members {
		member := &members[i]
		data, ok := h.receive(group, member, receivedBy(group.Group, member, answer), "")
		if !ok {
			return false
		}
		member.UserData = data
	}
	return true
}

// receive calls OnAssignment and then UserData, as a consumer does. It returns
// the member's next user data. The circumstances are "" for undamaged data.
func (h *hooks) receive(
	group testGroup, member *strategy.Member, received strategy.Received, circumstances string,
) ([]byte, bool) {
	given := received
	given.Partitions = partitionlist.Clone(received.Partitions)
	given.UserData = bytes.Clone(received.UserData)

	h.assigned = true
	err := h.callWithTimeout("OnAssignment", func() error {
		return diagnose.Notify(context.Background(), h.assignor, given)
	})

	var p problem
	switch {
	case err != nil && circumstances != "":
		p = failure("OnAssignment", err).when(circumstances).fixedBy(fixForeignData)
	case err != nil:
		p = failure("OnAssignment", err).when(describeReceived(received)).fixedBy(fixOnAssignment)
	case !partitionlist.Equal(given.Partitions, received.Partitions) || !bytes.Equal(given.UserData, received.UserData):
		p = problemf("OnAssignment changes its argument").fixedBy(fixHookArguments)
	default:
		return h.userData(group, member, circumstances)
	}

	h.faultAt(group, p)
	return nil, false
}

func describeReceived(r strategy.Received) string {
	return fmt.Sprintf("for member %q, with %d partitions and the user data %s",
		r.Member, strategy.Count(r.Partitions), quoted(r.UserData))
}
