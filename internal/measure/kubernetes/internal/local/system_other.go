//go:build !linux

package local

import (
	"fmt"
	"runtime"
	"syscall"
)

// CheckSystem returns an error unless this system can run the servers.
func CheckSystem() error {
	return fmt.Errorf("the Kubernetes servers need Linux, and this system is %s", runtime.GOOS)
}

func attributes() *syscall.SysProcAttr { return nil }
