package embeddedtest

import (
	"testing"
	"time"
)

// WithTimeout tests a timeout on real sockets, where the steps before the one
// that hangs must finish within it too. No short timeout is enough for them on
// every busy machine. So while check fails, it runs again with a longer timeout,
// up to [Patience].
func WithTimeout(t testing.TB, check func(timeout time.Duration) error) {
	t.Helper()
	for timeout := 100 * time.Millisecond; ; timeout *= 4 {
		err := check(timeout)
		if err == nil {
			return
		}
		if timeout*4 > Patience {
			t.Errorf("with a timeout of %v: %v", timeout, err)
			return
		}
		t.Logf("with a timeout of %v: %v", timeout, err)
	}
}
