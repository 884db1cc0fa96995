package strategy

import (
	"fmt"
	"runtime/debug"
)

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

// Recover recovers from a panic and stores it in *err as a [*PanicError]. Defer
// it in code that calls an assignor, so that a panic does not crash the
// process.
func Recover(err *error) {
	if v := recover(); v != nil {
		*err = &PanicError{Value: v, Stack: debug.Stack()}
	}
}
