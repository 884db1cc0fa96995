//go:build !unix

package consume

import "os"

// reloadSignals is empty, as this system has no SIGHUP.
var reloadSignals []os.Signal
