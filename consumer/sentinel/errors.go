package sentinel

import (
	"errors"
	"strings"
)

var (
	// ErrUnsupported is returned by [Sentinel.Check] on non-Unix systems, such
	// as Windows.
	ErrUnsupported = errors.New("sentinel: not supported on this operating system")
	// ErrNotHooked is returned by [Sentinel.Check] if the program has not
	// called [Main]. Without that call, the child process would run the
	// application instead of a sentinel.
	ErrNotHooked = errors.New("sentinel: the program does not call sentinel.Main; call it at the start of main")
	// ErrInit is returned by [Sentinel.Check] if the process is PID 1. When PID
	// 1 dies, the kernel kills all other processes in its namespace.
	ErrInit = errors.New("sentinel: the process is PID 1, so a sentinel would die with it; " +
		"start it with 'assignctl run -- COMMAND' or an init process")
	// ErrRun is returned by [Sentinel.Check] if [Variable] is set but does not
	// refer to a socket from assignctl run.
	ErrRun = errors.New("sentinel: " + Variable + " is not a socket from assignctl run; " +
		"either a wrapper process closed the descriptor or the variable is stale")
	// ErrStart is reported in [consumer.SentinelTrouble] when a sentinel fails
	// to start or to become ready.
	ErrStart = errors.New("sentinel: failed to start")
	// ErrEnded is reported in [consumer.SentinelTrouble] when a sentinel exits
	// unexpectedly. The consumer starts another.
	ErrEnded = errors.New("sentinel: process exited")
	// ErrStuck is reported in [consumer.SentinelTrouble] when a sentinel stops
	// reading from its socket, for example after SIGSTOP.
	ErrStuck = errors.New("sentinel: process is not responding")
)

// A SettingsError is returned by [Sentinel.Check] if the Sarama configuration
// has settings that cannot be passed to another process.
type SettingsError struct {
	Fields []string // each unsupported setting, with its fix
}

func (e *SettingsError) Error() string {
	return "sentinel: unsupported settings in Config.Sarama: " + strings.Join(e.Fields, "; ")
}
