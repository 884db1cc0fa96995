// Package losscheck refuses callbacks that are unsafe with manual commits. A
// [callbacks.Funcs] without OnLost calls OnRevoke for lost partitions too. That
// OnRevoke could save state whose offsets can no longer be committed, and the
// next owner would then apply the same records to the state again.
package losscheck

import (
	"errors"

	"github.com/assignkit/assignkit/callbacks"
)

var errNoOnLost = errors.New("with manual commits, a callbacks.Funcs with OnRevoke needs OnLost, because OnRevoke " +
	"would otherwise be called for lost partitions too, and could save a state whose commit then fails; " +
	"add an OnLost that stops what OnAssign began and saves nothing, even if it only returns nil")

// Check fails if cb passes losses to OnRevoke. It looks inside the wrappers
// that have a method Unwrap. Check accepts a type that embeds a Funcs, because
// that type may have its own Lost method.
func Check(cb callbacks.Callbacks) error {
	switch cb := cb.(type) {
	case callbacks.Funcs:
		if cb.OnRevoke != nil && cb.OnLost == nil {
			return errNoOnLost
		}
	case *callbacks.Funcs:
		return Check(*cb)
	case interface{ Unwrap() []callbacks.Callbacks }:
		for _, inner := range cb.Unwrap() {
			if err := Check(inner); err != nil {
				return err
			}
		}
	}
	return nil
}
