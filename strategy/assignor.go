package strategy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
)

// Assignor decides which member of a group consumes which partition.
//
// Name returns the protocol name sent to the coordinator. The name must be the
// same on all members and must never change. Assignors with the same name must
// use the same rebalance [Protocol].
//
// The group leader calls Assign once per rebalance, on a separate goroutine.
// Assign must follow these rules:
//
//   - It is safe for concurrent use, because calls for different groups may
//     overlap.
//   - It is deterministic: the same group gives the same assignment, whatever
//     the order of its members and topics.
//   - It keeps no state between calls, unless its documentation says so.
//   - It does not modify or retain the group. The assignment may share memory
//     with the group, and neither is modified afterwards.
//   - It returns soon after ctx is done, with either ctx's error or a valid
//     assignment.
//
// Start Assign with [Tabulate], which numbers the members and partitions and
// resolves conflicting claims, and end it with [Table.Assignment]. Wrap the
// assignor in [Cooperative] for cooperative rebalancing.
//
// An assignor may also implement these interfaces, which are found even through
// wrappers (see [As]):
//
//   - [Protocoler], to rebalance cooperatively. The default is eager.
//   - [Constrainer], to have its constraints kept when it fails.
//   - [Balancer], to be judged by what it balances.
//   - [UnitProvider], to choose which partitions move together.
//   - [UserDataProvider], to send its own data with each join.
//   - [Notifier], to be notified of each assignment.
//   - [SignalUser], to use runtime measurements such as lag.
//   - [InputUser], to get a warning where an input such as racks is missing.
//   - [Versioned], to have edits of its policy applied to a running group.
//   - [Explainer], to explain its decisions. By default, explanations are
//     inferred from the assignment.
//   - [io.Closer], to release resources. The code that created the assignor
//     closes it with [Close].
type Assignor interface {
	Name() string
	Assign(ctx context.Context, g *Group) (Assignment, error)
}

// Wrapper is implemented by assignors that wrap another assignor. A wrapper
// need not forward the optional interfaces of the inner assignor, because [As]
// finds them through Unwrap. [As] searches at most 100 nested assignors. Unwrap
// must always return the same assignor; to change a policy, see [Versioned].
type Wrapper interface {
	Unwrap() Assignor
}

// maxChain limits a chain of wrappers, so that a cycle cannot cause a hang.
const maxChain = 100

// chain returns the given assignor and the assignors that it wraps, outermost
// first.
func chain(a Assignor) []Assignor {
	var list []Assignor
	for a != nil && len(list) < maxChain {
		list = append(list, a)
		w, ok := a.(Wrapper)
		if !ok {
			break
		}
		a = w.Unwrap()
	}
	return list
}

// As returns the first assignor that implements T. It starts with the given
// assignor and follows [Wrapper.Unwrap].
func As[T any](a Assignor) (T, bool) {
	for _, layer := range chain(a) {
		if t, ok := layer.(T); ok {
			return t, true
		}
	}
	var none T
	return none, false
}

// Close closes every [io.Closer] in a's chain of wrappers, outermost first, and
// joins their errors. The code that created an assignor must close it. A
// consumer never closes an assignor that is passed to it.
func Close(a Assignor) error {
	var errs []error
	for _, layer := range chain(a) {
		if c, ok := layer.(io.Closer); ok {
			errs = append(errs, c.Close())
		}
	}
	return errors.Join(errs...)
}

// Protocol is a rebalance protocol of Kafka's classic consumer groups.
type Protocol uint8

const (
	// ProtocolEager makes members revoke all partitions before they rejoin, so
	// any partition can be reassigned immediately.
	ProtocolEager Protocol = iota
	// ProtocolCooperative lets members keep their partitions while they rejoin
	// (KIP-429). A partition that moves is withheld for one round, in which its
	// owner revokes it. It is assigned in the next round.
	ProtocolCooperative
)

// String returns "eager" or "cooperative".
func (p Protocol) String() string {
	if p == ProtocolCooperative {
		return "cooperative"
	}
	return "eager"
}

// Protocoler is an optional interface for an [Assignor] that declares its
// rebalance protocol. The default is eager. An assignor that returns
// [ProtocolCooperative] must never assign a partition that another member still
// owns. [Cooperative] ensures that for any assignor.
type Protocoler interface {
	Protocol() Protocol
}

// ProtocolOf returns an assignor's rebalance protocol. A member rebalances
// cooperatively only if all its assignors are cooperative.
func ProtocolOf(a Assignor) Protocol {
	if p, ok := As[Protocoler](a); ok {
		return p.Protocol()
	}
	return ProtocolEager
}

// A PanicError is a recovered panic from an assignor or from other application
// code, such as a callback.
type PanicError struct {
	Value any    // the value passed to panic
	Stack []byte // the goroutine's stack, from debug.Stack
}

func (e *PanicError) Error() string { return fmt.Sprintf("panic: %v", e.Value) }

// Unwrap returns the panic's value if that is an error, such as a
// [runtime.Error]. For any other value, it returns nil.
func (e *PanicError) Unwrap() error {
	err, _ := e.Value.(error)
	return err
}

// recoverPanic, when deferred, stores a panic in *err as a [*PanicError].
func recoverPanic(err *error) {
	if v := recover(); v != nil {
		*err = &PanicError{Value: v, Stack: debug.Stack()}
	}
}
