package preview

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// Hooks runs an assignor's UserData and OnAssignment hooks for the members of
// one simulated group. It is not safe for concurrent use.
//
// With a [PerMember], each member has its own instance. Otherwise members take
// turns with one: a turn begins with OnAssignment for the member's last
// assignment, which is empty for a new member.
//
// As in a live group, a member goes on after a hook's error or panic. That is a
// doubt, or is logged if the context collects none. Methods fail only if their
// context ends, or an instance cannot be created.
type Hooks struct {
	assignor          strategy.Assignor
	format            describe.Format
	group             string
	provides, listens bool       // whether the assignor has the UserData and the OnAssignment hook
	factory           *PerMember // nil if members share the assignor
	members           map[string]*member
	recorded          map[string]bool // by member id; see Record
	started           bool            // startPlugin has run
	log               *slog.Logger
	warned            map[string]bool // by operation

	// configured is set only while [DependsOnIDs] tries other member ids. It maps
	// them to the original members, from which the factory creates instances.
	configured map[string]*strategy.Member
}

// A member is the state of one simulated member's hooks.
type member struct {
	instance strategy.Assignor // nil until it is needed, and after a restart
	last     strategy.Received // its last assignment
	assigned bool              // last comes from a simulated round, and not from the scenario

	// blank is the hook's data without any assignment. It is valid if sampled is
	// true; see [Hooks.sampleBlank].
	sampled bool
	blank   []byte
}

// turn is held while a member uses a shared instance. Concurrent simulations
// may share an instance too.
var turn = make(chan struct{}, 1)

// closeGrace limits [Hooks.Close] after its context has ended.
const closeGrace = 100 * time.Millisecond

// NewHooks returns the hooks of an empty group. The caller must close them.
func NewHooks(group string, a strategy.Assignor) *Hooks {
	h := &Hooks{
		assignor: a, format: describe.FormatOf(a), group: group,
		members: map[string]*member{}, log: slog.Default(), warned: map[string]bool{},
		recorded: map[string]bool{},
	}

	h.provides, h.listens = describe.HasHooks(a)
	if p, ok := strategy.As[*PerMember](a); ok {
		h.log = cmp.Or(p.logger, h.log)
		// Calling the instances directly would bypass a wrapper's hooks, so
		// members then share the whole assignor.
		if p.New != nil && !hooksAround(p, a) {
			h.factory = p
		}
	}
	return h
}

// hooksAround reports whether a wrapper around p has hooks of its own, which
// p's instances lack. The assignor a must be p or wrap it.
func hooksAround(p *PerMember, a strategy.Assignor) bool {
	for ; a != strategy.Assignor(p); a = a.(strategy.Wrapper).Unwrap() {
		switch a.(type) {
		case strategy.Notifier, strategy.UserDataProvider:
			return true
		}
	}
	return false
}

// Exist reports whether the assignor has any hook.
func (h *Hooks) Exist() bool { return h.provides || h.listens }

// UserData returns the assignor's user data for m's next join. What the
// scenario gives as m.UserData stands in for the hook's data, until the hook
// returns some after an OnAssignment. See also [Hooks.Record].
func (h *Hooks) UserData(ctx context.Context, m *strategy.Member) ([]byte, error) {
	if !h.provides {
		return m.UserData, nil
	}

	own, err := h.member(ctx, m)
	if err != nil {
		return nil, err
	}

	// The scenario's data may reflect a past that this instance has not seen.
	if (m.UserData != nil || h.recorded[m.ID]) && !own.assigned {
		return m.UserData, nil
	}

	// If the hook fails or has no data, the scenario's data stays in use.
	data, err := h.ask(ctx, m, own)
	if err != nil || h.keepsRecorded(m, own, data) || data == nil {
		return m.UserData, err
	}
	return data, nil
}

// ask calls the UserData hook, after giving a shared instance the state of own.
// A hook that fails yields nil data and no error; see [Hooks].
func (h *Hooks) ask(ctx context.Context, m *strategy.Member, own *member) ([]byte, error) {
	var data []byte
	instance, topics := own.instance, slices.Clone(m.Topics)
	err := h.takeTurn(ctx, own, func() error {
		return h.call(ctx, "UserData", "getting an assignor's user data", func() (err error) {
			data, err = describe.JoinData(instance, topics)
			return err
		})
	})
	if err != nil {
		return nil, err // the abandoned hook may still write data
	}
	return data, nil
}

// Receive gives m an assignment, with the user data of the SyncGroup response.
// A member's own instance gets OnAssignment at once. A shared one gets it in
// the member's next turn, as other members' calls would overwrite its state.
func (h *Hooks) Receive(
	ctx context.Context, m *strategy.Member, generation int32, partitions []strategy.TopicPartitions, userData []byte,
) error {
	if !h.listens {
		return nil
	}

	own, err := h.member(ctx, m)
	if err != nil {
		return err
	}

	own.assigned = true
	own.last.Generation, own.last.Partitions = generation, partitions
	own.last.UserData, err = h.format.ReceivedData(userData)
	h.warn("decoding the assignment's user data", err) // the hook then gets none, as in a live group

	if h.factory == nil {
		return nil
	}
	return h.notify(ctx, own)
}

// Lead prepares the assignor to run as g's leader, and returns the context for
// Assign. In a live group, Assign runs on the instance that has got the
// leader's OnAssignment calls, and may depend on them.
func (h *Hooks) Lead(ctx context.Context, g *strategy.Group) (context.Context, error) {
	// Nothing is needed without a leader, or if a shared instance has no
	// OnAssignment hook.
	i := slices.IndexFunc(g.Members, func(m strategy.Member) bool { return m.ID == g.Leader })
	if i < 0 || h.factory == nil && !h.listens {
		return ctx, nil
	}

	own, err := h.member(ctx, &g.Members[i])
	if err != nil {
		return nil, err
	}
	if h.factory != nil {
		// Passing the instance in the context keeps outer wrappers in effect.
		return call.Pin(ctx, h.factory, own.instance), nil
	}

	// The turn leaves the shared instance with the leader's last assignment.
	return ctx, h.takeTurn(ctx, own, nil)
}

// Restart closes a static member's instance, whose state a real restart would
// lose. The next one begins with the member's last assignment, which the
// coordinator sends again. A shared instance stays, as other members use it.
func (h *Hooks) Restart(ctx context.Context, id string) {
	own := h.members[id]
	if own == nil || own.instance == nil || h.factory == nil {
		return
	}

	instance := own.instance
	own.instance = nil
	_, err := guard.AwaitWatched(ctx, "Close", func() (any, error) { return nil, strategy.Close(instance) })
	if ctx.Err() == nil { // otherwise the error is the context's, and not the assignor's
		h.warn("closing an assignor", err)
	}
}

// Leave forgets a member and closes its instance.
func (h *Hooks) Leave(ctx context.Context, id string) {
	h.Restart(ctx, id)
	delete(h.members, id)
	delete(h.recorded, id)
}

// Close closes the instances of all members. If ctx has ended, it waits only
// briefly, as an abandoned call may hold a lock that its instance needs.
func (h *Hooks) Close(ctx context.Context) {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), closeGrace)
		defer cancel()
	}

	for id := range h.members {
		h.Leave(ctx, id)
	}
}

// member returns a member's state, and creates that and its instance if
// necessary. Partitions that a member owns from the start count as its last
// assignment.
func (h *Hooks) member(ctx context.Context, joined *strategy.Member) (*member, error) {
	h.startPlugin(ctx)

	state := h.members[joined.ID]
	if state == nil {
		last := strategy.Received{
			Group: h.group, Generation: joined.Generation, Member: joined.ID, Partitions: joined.Owned,
		}
		state = &member{last: last}
		h.members[joined.ID] = state
	}

	if h.factory == nil {
		state.instance = h.assignor
	}
	if state.instance != nil {
		err := h.sampleBlank(ctx, joined, state)
		return state, err
	}

	// The member is new or has restarted, and needs an instance of its own.
	configured := cmp.Or(h.configured[joined.ID], joined)
	instance, err := guard.AwaitWatched(ctx, "New", func() (strategy.Assignor, error) {
		return h.factory.New(configured)
	})
	if err == nil && instance == nil {
		err = errors.New("it is nil")
	}
	if err != nil {
		return nil, fmt.Errorf("creating the assignor of member %q: %w", joined.ID, err)
	}
	h.factory.shareLogger(instance)
	state.instance = instance

	// Sample the instance's user data before it learns of the last assignment.
	err = h.sampleBlank(ctx, joined, state)
	if err != nil {
		return nil, err
	}

	// A member that has never had an assignment gets no OnAssignment.
	if state.assigned || len(state.last.Partitions) > 0 {
		err = h.notify(ctx, state)
	}
	return state, err
}

// startPlugin waits for a shared plugin's process. Its first hook could
// otherwise time out, and the result would depend on the machine's speed.
func (h *Hooks) startPlugin(ctx context.Context) {
	if h.started || h.factory != nil {
		return
	}

	h.started = true
	if p := describe.PluginOf(h.assignor); p != nil {
		err := p.Start(ctx)
		h.warn("starting a plugin", err)
	}
}

// takeTurn locks a shared instance for one member, gives it that member's state
// by calling OnAssignment, and then calls use, unless that is nil. If each
// member has its own instance, takeTurn only calls use.
func (h *Hooks) takeTurn(ctx context.Context, own *member, use func() error) (err error) {
	if h.factory == nil {
		select {
		case turn <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		defer func() { <-turn }()
		err = h.notify(ctx, own)
	}
	if err != nil || use == nil {
		return err
	}
	return use()
}

func (h *Hooks) notify(ctx context.Context, own *member) error {
	instance, received := own.instance, own.last
	return h.call(ctx, "OnAssignment", "notifying an assignor", func() error {
		return diagnose.Notify(ctx, instance, received)
	})
}

// call runs a hook and reports its failure, which it does not return, as a live
// member goes on too. If ctx ends first, call abandons the hook's goroutine and
// returns ctx's error.
func (h *Hooks) call(ctx context.Context, name, operation string, hook func() error) error {
	// The hook's failure is the call's value, so err can only come from ctx.
	failure, err := guard.AwaitWatched(ctx, name, func() (error, error) { return guard.Call(hook), nil })
	if err == nil {
		h.doubt(ctx, name, operation, failure)
	}
	return err
}

// warn logs the first failure of each operation.
func (h *Hooks) warn(operation string, err error) {
	if err == nil || h.warned[operation] {
		return
	}
	h.warned[operation] = true
	h.log.Warn(operation+" failed", "assignor", h.format.Name, "error", err)
}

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
