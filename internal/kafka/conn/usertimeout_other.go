//go:build !linux

package conn

import (
	"syscall"
	"time"
)

// setUserTimeout does nothing, as only Linux has the option.
func setUserTimeout(syscall.RawConn, time.Duration) error { return nil }
