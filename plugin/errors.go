package plugin

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// Errors that this package wraps. Test for them with [errors.Is].
var (
	// ErrNotLocked means that the lock file has no entry for the plugin on this
	// platform.
	ErrNotLocked = pluginerr.ErrNotLocked
	// ErrChanged means that the executable's SHA-256, or the description that
	// it reports, differs from the lock file.
	ErrChanged = pluginerr.ErrChanged
	// ErrNotFound means that no folder has an executable of that name.
	ErrNotFound = pluginerr.ErrNotFound
	// ErrUnsafe means that a name, folder or file was rejected as unsafe, for
	// example because other users could replace the plugin.
	ErrUnsafe = pluginerr.ErrUnsafe
	// ErrLock means that the lock file is malformed or has a newer format
	// version.
	ErrLock = pluginerr.ErrLock
	// ErrStart means that the plugin did not become ready. It could not be
	// executed, exited, timed out, or uses another version of the plugin
	// protocol.
	ErrStart = pluginerr.ErrStart
	// ErrPrivate means that the [Config.Private] folder is missing, full or not
	// writable, or that its path is too long. An error that wraps it also wraps
	// ErrStart.
	ErrPrivate = pluginerr.ErrPrivate
	// ErrCrashed means that the plugin exited or closed the connection during a
	// call.
	ErrCrashed = pluginerr.ErrCrashed
	// ErrUnresponsive means that the plugin timed out and was killed.
	ErrUnresponsive = pluginerr.ErrUnresponsive
	// ErrBackoff means that the plugin failed repeatedly, and its next restart
	// is delayed.
	ErrBackoff = pluginerr.ErrBackoff
	// ErrAnswer means that the plugin's response is malformed or does not match
	// the group.
	ErrAnswer = pluginerr.ErrAnswer
	// ErrTooLarge means that a request or response exceeds the maximum message
	// size.
	ErrTooLarge = pluginerr.ErrTooLarge
	// ErrClosed means that the catalog or the assignor has been closed.
	ErrClosed = pluginerr.ErrClosed
)

// An Error reports a failed operation on a plugin.
type Error struct {
	Plugin string // the plugin's name
	// Op is the operation: "load", "start", "describe", "assign",
	// "constraints", "balance", "user data", "on assignment", "self-test" or
	// "upgrade".
	Op string
	// Err is the cause. It wraps one of this package's Err values, unless it is
	// an error that the plugin's assignor has returned.
	Err    error
	Stderr string // the plugin's last output, up to 2 KiB, if it crashed or hung
}

func (e *Error) Error() string {
	text := fmt.Sprintf("plugin %s: %s: %v", e.Plugin, e.Op, e.Err)
	if tail := strings.TrimSpace(e.Stderr); tail != "" {
		text += "; it wrote: " + strings.ReplaceAll(tail, "\n", " | ")
	}
	return text
}

func (e *Error) Unwrap() error { return e.Err }

func newError(plugin, op string, cause error, output string) error {
	return &Error{Plugin: plugin, Op: op, Err: cause, Stderr: output}
}
