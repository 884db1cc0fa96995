// Package task runs a function that may never return, such as an application's
// code, so that the caller can stop waiting for it. Go cannot end a goroutine
// from outside. An abandoned function therefore keeps running, and must not
// write to memory that the caller still uses.
package task

// A Task is a call of a function on a goroutine of its own.
type Task[T any] struct {
	// Value and Err are the function's results. Read them only after
	// [Task.Wait] has returned true.
	Value T
	Err   error

	done chan struct{}
}

// Start calls f on a new goroutine. If f calls runtime.Goexit, as t.FailNow
// does, the task ends with the error exited. Start does not recover from a
// panic, because each caller reports panics in its own way.
func Start[T any](exited error, f func() (T, error)) *Task[T] {
	t := &Task[T]{Err: exited, done: make(chan struct{})}
	go func() {
		defer close(t.done)
		t.Value, t.Err = f()
	}()
	return t
}

// Wait waits until the task ends or stop is closed, and reports whether the
// task has ended. With a nil stop, it waits only for the task.
func (t *Task[T]) Wait(stop <-chan struct{}) (ended bool) {
	select {
	case <-t.done:
		return true
	case <-stop:
	}

	// Both channels may have been ready, and select then chooses at random.
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}
