//go:build !unix && !windows

package demo

import (
	"errors"
	"time"
)

// readable is not supported on this system.
func readable(uintptr, time.Duration) (bool, error) { return false, errors.ErrUnsupported }
