// Package pluginerr creates the errors that package plugin exports, so that the
// packages below it can wrap them.
package pluginerr

import "errors"

// Package plugin says what each error means.
var (
	ErrNotLocked    = errors.New("the plugin is not locked")
	ErrChanged      = errors.New("the plugin is not the one that was locked")
	ErrNotFound     = errors.New("no such plugin")
	ErrUnsafe       = errors.New("not safe")
	ErrLock         = errors.New("malformed lock file")
	ErrStart        = errors.New("the plugin did not start")
	ErrPrivate      = errors.New("the folder that plugins are copied to cannot be used")
	ErrCrashed      = errors.New("the plugin crashed")
	ErrUnresponsive = errors.New("the plugin did not respond in time")
	ErrBackoff      = errors.New("the plugin's restart is delayed")
	ErrAnswer       = errors.New("the plugin's response is invalid")
	ErrTooLarge     = errors.New("message too large")
	ErrClosed       = errors.New("the plugin is closed")
)
