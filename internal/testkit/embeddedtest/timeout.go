package embeddedtest

import (
	"testing"
	"time"
)

// WithTimeout runs a check that expects an operation to time out on real
// sockets. The steps before that operation must finish within the same timeout,
// and a busy machine may be too slow for that. WithTimeout therefore repeats a
// failing check with longer timeouts, up to [Patience].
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
