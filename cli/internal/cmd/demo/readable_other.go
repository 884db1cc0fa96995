//go:build !unix && !windows

package demo

import (
	"errors"
	"time"
)

// readable knows no way on this system.
func readable(uintptr, time.Duration) (bool, error) { return false, errors.ErrUnsupported }
