//go:build unix

package consume

import (
	"os"
	"syscall"
)

// reloadSignals trigger a plugin reload.
var reloadSignals = []os.Signal{syscall.SIGHUP}
